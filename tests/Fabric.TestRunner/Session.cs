using System.Diagnostics;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>One call of the runner: runs the parts that are asked for, and prints the summary. Its methods return the exit code.</summary>
/// <param name="isJson">Whether standard output has the summary as JSON, and nothing else.</param>
internal sealed class Session(Checkout checkout, Request request, bool isJson)
{
    private static readonly JsonSerializerOptions s_json = new(JsonSerializerOptions.Web) { WriteIndented = true };

    private readonly IReadOnlyList<Part> _shards = [.. Shards.Of(checkout).Where(shard => shard.IsInGate || !request.IsGate)];
    private readonly TextWriter _output = isJson ? Console.Error : Console.Out;

    public async Task<int> ShowStatusAsync(CancellationToken cancellationToken)
    {
        if (SelectParts() is not { } parts)
            return 2;
        List<ShardStatus> status = [.. (await OpenStoreAsync(cancellationToken)).Status.Where(shard => parts.Any(part => part.Name == shard.Shard))];
        Console.Write(isJson ? JsonSerializer.Serialize(new { shards = status }, s_json) + "\n" : Report.Shards(status) + Report.Gate(status));
        return status.All(shard => shard.Result is { IsGreen: true }) ? 0 : 1;
    }

    /// <summary>Builds what the parts need, and runs none of them.</summary>
    public async Task<int> BuildAsync(CancellationToken cancellationToken)
    {
        if (SelectParts() is not { } parts)
            return 2;
        var builder = new Builder(checkout, isNative: request.IsFull, isPrebuilt: false);
        if (!await builder.CompileAsync(parts, cancellationToken))
            return 1;
        await builder.BuildAsync(Part.NeedsOf(parts), cancellationToken);
        if (await builder.WaitAsync(Part.NeedsOf(parts)) is not { } unbuilt)
            return 0;
        await Console.Error.WriteLineAsync($"The build of {unbuilt} failed.");
        return 1;
    }

    /// <param name="isPrebuilt">As for <see cref="Builder"/>.</param>
    public async Task<int> RunAsync(bool again, bool isPrebuilt, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        if (SelectParts() is not { } parts)
            return 2;

        var preparation = Machine.PrepareAsync(withSlowTools: request.IsFull || request.Feature is not null, cancellationToken);
        // The hashes include the versions of the tools, so these are installed first.
        var machine = request.IsFull ? await preparation : null;
        var shortcoming = machine?.Shortcoming ?? (machine is not null && isPrebuilt ? "with --no-build, the programs may be of another tree" : null);
        var stored = machine is not null && shortcoming is null ? await OpenStoreAsync(cancellationToken) : null;
        if (shortcoming is not null)
            await _output.WriteLineAsync($"No result is stored, because {shortcoming}.");
        var kept = parts.Where(part => !again && stored?.Find(part) is { IsGreen: true }).ToList();
        if (kept.Count > 0)
            await _output.WriteLineAsync($"already green: {string.Join(", ", kept.Select(part => part.Name))}");

        var run = new TestRun(checkout, new Builder(checkout, isNative: request.IsFull, isPrebuilt), request.IsFull, _output);
        var commit = await DescribeCommitAsync(cancellationToken);
        if (kept.Count < parts.Count)
        {
            await run.RunAsync([.. parts.Except(kept)], preparation, (part, result) =>
            {
                if (stored?.Save(part, result with { Commit = commit }, Checkout.Read(LabCheckout.Root)) == false)
                    _output.WriteLine($"The result of {part.Name} is not stored, because its files have changed during the run.");
            }, cancellationToken);
            run.ShowSlowest(new Timing("the whole run", Stopwatch.GetElapsedTime(began), request.Budget), request.TestBudget);
        }
        var ran = PartResult.Of(run.Tests, Stopwatch.GetElapsedTime(began), DateTimeOffset.UtcNow) with { ProcessorTime = run.ProcessorTime, Commit = commit };
        var total = kept.Select(part => stored!.Find(part)!)
            .Aggregate(ran, (sum, shard) => sum with { Passed = sum.Passed + shard.Passed, Skipped = sum.Skipped + shard.Skipped });
        ShowSummary(total, [.. run.Tests.Where(test => test.Outcome == Outcome.Failed).Select(test => test.Name)], stored?.Status);
        return total.IsGreen ? 0 : 1;
    }

    private static async Task<string?> DescribeCommitAsync(CancellationToken cancellationToken)
    {
        var (exitCode, commit) = await ChildProcess.CaptureAsync(["sh", "-c", "git describe --always --abbrev=8 --exclude='*' --dirty 2>/dev/null"], cancellationToken);
        return exitCode == 0 ? commit : null;
    }

    /// <summary>Null if the request is invalid, which it then has explained.</summary>
    private IReadOnlyList<Part>? SelectParts()
    {
        try
        {
            return request.Select(checkout, _shards);
        }
        catch (ArgumentException e)
        {
            Console.Error.WriteLine(e.Message);
            return null;
        }
    }

    private void ShowSummary(PartResult total, IReadOnlyList<string> failures, IReadOnlyList<ShardStatus>? shards) => Console.WriteLine(isJson
        ? JsonSerializer.Serialize(new { total, failures, shards }, s_json)
        : $"\n{(shards is null ? "" : Report.Shards(shards) + "\n")}{string.Concat(failures.Select(name => $"FAILED {name}\n"))}{Report.Count(total)}");

    private async Task<StoredShards> OpenStoreAsync(CancellationToken cancellationToken) =>
        new(checkout, _shards, await Machine.DescribeAsync(cancellationToken), new ResultStore(Path.Combine(Machine.Cache, "shards")));
}
