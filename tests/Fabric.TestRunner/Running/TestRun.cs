using System.Collections.Concurrent;
using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>Builds and runs parts, and reports each when it ends.</summary>
/// <param name="isFull">Whether it is of the full tier, with all seeds, all tools and the native agent.</param>
internal sealed class TestRun(Checkout checkout, bool isFull, TextWriter output)
{
    private static readonly TimeSpan s_progressInterval = TimeSpan.FromMinutes(1);

    private static readonly string s_resultFolder = Directory.CreateDirectory(Path.Combine(LabCheckout.Root, "TestResults")).FullName;

    private readonly Builder _builder = new(checkout, s_resultFolder, isNative: isFull);
    private readonly ConcurrentDictionary<string, long> _running = [];
    private readonly ConcurrentQueue<Timing> _parts = [];
    private readonly ConcurrentQueue<TestResult> _tests = [];

    public IReadOnlyList<TestResult> Tests => [.. _tests];

    /// <param name="preparation">Installs the tools, beside the compiler.</param>
    /// <param name="ended">Called for each part that has run.</param>
    public async Task RunAsync(IReadOnlyList<Part> parts, Task<Machine?> preparation, Action<Part, PartResult> ended, CancellationToken cancellationToken)
    {
        var compilation = _builder.CompileAsync(parts, cancellationToken);
        var machine = await preparation;
        var guests = machine is null ? null : new Guests(machine, isFull, cancellationToken);
        var kernels = parts.ToDictionary(part => part, part => guests is null ? [] : part.Jobs.Select(job => guests.PrepareAsync(job)).ToList());
        if (!await compilation || machine is null)
        {
            // It counts as a test, so that no red run ends in "0 failed".
            _tests.Enqueue(new TestResult(machine is null ? "the installation of the tools" : "the build", Outcome.Failed));
            return;
        }

        var runner = new JobRunner(checkout, machine, _builder, s_resultFolder, isFull ? "all" : "quick");
        var building = _builder.BuildAsync(parts.Aggregate(Needs.None, (all, part) => all | part.Needs), cancellationToken);
        // The full tier's builds use all processors for many minutes. Tests beside them would miss their deadlines.
        if (isFull)
            await Task.WhenAll([building, .. kernels.Values.SelectMany(preparations => preparations)]);
        await using var progress = new Timer(_ => ShowProgress(parts.Count), null, s_progressInterval, s_progressInterval);
        var items = parts.Select(part => (part, Task.WhenAll([_builder.WaitAsync(part.Needs), .. kernels[part].Cast<Task>()])));
        var capacity = new Capacity(Environment.ProcessorCount, IsShared: isFull && parts.Any(part => part.Lane == Lane.Host));
        await Task.WhenAll(building, Lanes.RunAsync(
            items, (next, running) => capacity.Admits(next.Lane, [.. running.Select(part => part.Lane)]), RunPartAsync, cancellationToken));

        async Task RunPartAsync(Part part)
        {
            var began = _running[part.Name] = Stopwatch.GetTimestamp();
            output.WriteLine($"{part.Name} …");
            var tests = await RunJobsAsync(part, runner, kernels[part], cancellationToken);
            var result = PartResult.Of(tests, Stopwatch.GetElapsedTime(began), DateTimeOffset.UtcNow);
            _running.Remove(part.Name, out _);
            _parts.Enqueue(new Timing(part.Name, result.Duration, part.Budget));
            tests.ForEach(_tests.Enqueue);
            output.Write(Report.Of(part.Name, result, tests));
            ended(part, result);
        }
    }

    /// <param name="testBudget">What a single test should take at most.</param>
    public void ShowSlowest(Timing whole, TimeSpan testBudget)
    {
        output.Write($"\n{Report.Slowest("SLOWEST TESTS", _tests.Select(test => new Timing(test.Name, test.Duration, testBudget)))}");
        output.Write($"\n{Report.Slowest("SLOWEST PARTS", [whole, .. _builder.Timings, .. _parts])}");
    }

    private async Task<List<TestResult>> RunJobsAsync(Part part, JobRunner runner, List<Task<TestResult?>> kernels, CancellationToken cancellationToken)
    {
        if (await _builder.WaitAsync(part.Needs) is { } unbuilt)
            return [new TestResult(part.Name, Outcome.Failed, Detail: $"the build of {unbuilt} failed")];
        var tests = new List<TestResult>();
        foreach (var (index, job) in part.Jobs.Index())
        {
            var name = part.Jobs.Count == 1 ? part.Name : $"{part.Name}.{index + 1}";
            tests.AddRange(await kernels[index] is { } instead ? [instead] : await runner.RunAsync(name, job, part.PriorityOf(job), cancellationToken));
        }
        return tests;
    }

    private void ShowProgress(int partCount)
    {
        var running = _running.OrderBy(part => part.Value).Select(part => $"{part.Key} {Report.Format(Stopwatch.GetElapsedTime(part.Value))}");
        output.WriteLine($"{_parts.Count} of {partCount} done{(_running.IsEmpty ? "" : $"; running: {string.Join(", ", running)}")}");
    }
}
