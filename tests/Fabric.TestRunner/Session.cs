using System.Diagnostics;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>One call of the runner: chooses the parts, runs them, and prints the summary. Its methods return the exit code.</summary>
/// <param name="isJson">Whether standard output has the summary as JSON, and nothing else.</param>
internal sealed class Session(Checkout checkout, bool isJson)
{
    private static readonly JsonSerializerOptions s_json = new(JsonSerializerOptions.Web) { WriteIndented = true };

    private readonly IReadOnlyList<Part> _shards = Shards.Of(checkout);
    private readonly TextWriter _output = isJson ? Console.Error : Console.Out;

    public async Task<int> ShowStatusAsync(CancellationToken cancellationToken)
    {
        var status = (await OpenStoreAsync(cancellationToken)).Status;
        Console.Write(isJson ? JsonSerializer.Serialize(new { shards = status }, s_json) + "\n" : Report.Shards(status));
        return status.All(shard => shard.Result is { IsGreen: true }) ? 0 : 1;
    }

    public async Task<int> RunAsync(Request request, bool again, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        IReadOnlyList<Part> parts;
        try
        {
            parts = request.Select(checkout, _shards);
        }
        catch (ArgumentException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 2;
        }

        var preparation = Machine.PrepareAsync(withSlowTools: request.IsFull || request.Feature is not null, cancellationToken);
        // The hashes include the versions of the tools, so these are installed first.
        var machine = request.IsFull ? await preparation : null;
        var stored = machine is { Shortcoming: null } ? await OpenStoreAsync(cancellationToken) : null;
        if (machine?.Shortcoming is { } shortcoming)
            await _output.WriteLineAsync($"No result is stored, because {shortcoming}.");
        var kept = parts.Where(part => !again && stored?.Find(part) is { IsGreen: true }).ToList();
        if (kept.Count > 0)
            await _output.WriteLineAsync($"already green: {string.Join(", ", kept.Select(part => part.Name))}");

        var run = new TestRun(checkout, request.IsFull, _output);
        if (kept.Count < parts.Count)
        {
            await run.RunAsync([.. parts.Except(kept)], preparation, (part, result) =>
            {
                if (stored?.Save(part, result, Checkout.Read(LabCheckout.Root)) == false)
                    _output.WriteLine($"The result of {part.Name} is not stored, because its files have changed during the run.");
            }, cancellationToken);
            run.ShowSlowest(new Timing("the whole run", Stopwatch.GetElapsedTime(began), request.Budget), request.TestBudget);
        }
        var total = kept.Select(part => stored!.Find(part)!).Aggregate(PartResult.Of(run.Tests, Stopwatch.GetElapsedTime(began), DateTimeOffset.UtcNow),
            (sum, shard) => sum with { Passed = sum.Passed + shard.Passed, Skipped = sum.Skipped + shard.Skipped });
        ShowSummary(total, [.. run.Tests.Where(test => test.Outcome == Outcome.Failed).Select(test => test.Name)], stored?.Status);
        return total.IsGreen ? 0 : 1;
    }

    private void ShowSummary(PartResult total, IReadOnlyList<string> failures, IReadOnlyList<ShardStatus>? shards) => Console.WriteLine(isJson
        ? JsonSerializer.Serialize(new { total, failures, shards }, s_json)
        : $"\n{(shards is null ? "" : Report.Shards(shards) + "\n")}{string.Concat(failures.Select(name => $"FAILED {name}\n"))}{Report.Count(total)}");

    private async Task<StoredShards> OpenStoreAsync(CancellationToken cancellationToken) =>
        new(checkout, _shards, await Machine.DescribeAsync(cancellationToken), new ResultStore(Path.Combine(Machine.Cache, "shards")));
}
