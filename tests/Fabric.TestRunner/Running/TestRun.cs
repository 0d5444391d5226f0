using System.Collections.Concurrent;
using System.Diagnostics;

namespace Fabric.TestRunner;

/// <summary>Builds and runs parts, and reports each when it ends.</summary>
/// <param name="isFull">Whether it is of the full tier, with all seeds and all tools.</param>
internal sealed class TestRun(Checkout checkout, Builder builder, bool isFull, TextWriter output)
{
    private static readonly TimeSpan s_progressInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, long> _running = [];
    private readonly ConcurrentDictionary<Part, PartResult> _finished = [];
    private readonly ConcurrentQueue<TestResult> _tests = [];

    public IReadOnlyList<TestResult> Tests => [.. _tests];

    /// <summary>Of the parts, without the builds.</summary>
    public TimeSpan ProcessorTime => _finished.Values.Aggregate(TimeSpan.Zero, (sum, result) => sum + result.ProcessorTime);

    /// <param name="preparation">Installs the tools, beside the compiler.</param>
    /// <param name="ended">Called for each part that has run.</param>
    public async Task RunAsync(IReadOnlyList<Part> parts, Task<Machine?> preparation, Action<Part, PartResult> ended, CancellationToken cancellationToken)
    {
        var compilation = builder.CompileAsync(parts, cancellationToken);
        var machine = await preparation;
        var guests = machine is null ? null : new Guests(machine, isFull, cancellationToken);
        var kernels = parts.ToDictionary(part => part, part => guests is null ? [] : part.Jobs.Select(job => guests.PrepareAsync(job)).ToList());
        if (!await compilation || machine is null)
        {
            // It counts as a test, so that no red run ends in "0 failed".
            _tests.Enqueue(new TestResult(machine is null ? "the installation of the tools" : "the build", Outcome.Failed));
            return;
        }

        var runner = new JobRunner(checkout, machine, builder, Machine.ResultFolder, isFull ? Tier.All : Tier.Quick);
        var building = builder.BuildAsync(Part.NeedsOf(parts), cancellationToken);
        var allBuilt = Task.WhenAll([building, .. kernels.Values.SelectMany(preparations => preparations)]);
        await using var progress = new Timer(_ => ShowProgress(parts.Count), null, s_progressInterval, s_progressInterval);
        await Task.WhenAll(building, Lanes.RunAsync(parts.Select(part => (part, WhenReady(part))), Fits, RunPartAsync, cancellationToken));

        // The full tier's builds use all processors for many minutes. Tests beside them would miss their deadlines.
        Task WhenReady(Part part) => isFull && !part.IsBackground ? allBuilt : Task.WhenAll([builder.WaitAsync(part.Needs), .. kernels[part].Cast<Task>()]);

        bool Fits(Part next, IReadOnlyCollection<Part> running)
        {
            var isShared = isFull && parts.Any(part => part.Lane == Lane.Host && !_finished.ContainsKey(part));
            return new Capacity(Environment.ProcessorCount, isShared).Admits(next.Lane, [.. running.Select(part => part.Lane)]);
        }

        async Task RunPartAsync(Part part)
        {
            var began = _running[part.Name] = Stopwatch.GetTimestamp();
            output.WriteLine($"{part.Name} …");
            var (tests, processorTime) = await RunJobsAsync(part, runner, kernels[part], cancellationToken);
            var result = PartResult.Of(tests, Stopwatch.GetElapsedTime(began), DateTimeOffset.UtcNow) with { ProcessorTime = processorTime };
            _running.Remove(part.Name, out _);
            _finished[part] = result;
            foreach (var test in tests)
                _tests.Enqueue(test);
            output.Write(Report.Of(part.Name, result, tests));
            ended(part, result);
        }
    }

    /// <param name="testBudget">What a single test should take at most.</param>
    public void ShowSlowest(Timing whole, TimeSpan testBudget)
    {
        output.Write($"\n{Report.Slowest("SLOWEST TESTS", _tests.Select(test => new Timing(test.Name, test.Duration, testBudget)))}");
        var parts = _finished.Select(part => new Timing(part.Key.Name, part.Value.Duration, part.Key.Budget));
        output.Write($"\n{Report.Slowest("SLOWEST PARTS", [whole, .. builder.Timings, .. parts])}");
    }

    private async Task<JobResult> RunJobsAsync(Part part, JobRunner runner, List<Task<TestResult?>> kernels, CancellationToken cancellationToken)
    {
        if (await builder.WaitAsync(part.Needs) is { } unbuilt)
            return new JobResult([new TestResult(part.Name, Outcome.Failed, Detail: $"the build of {unbuilt} failed")]);
        var sum = new JobResult([]);
        foreach (var (index, job) in part.Jobs.Index())
        {
            var name = part.Jobs.Count == 1 ? part.Name : $"{part.Name}.{index + 1}";
            var result = await kernels[index] is { } instead
                ? new JobResult([instead]) : await runner.RunAsync(name, job, part.PriorityOf(job), cancellationToken);
            sum = new JobResult([.. sum.Tests, .. result.Tests], sum.ProcessorTime + result.ProcessorTime);
        }
        return sum;
    }

    private void ShowProgress(int partCount)
    {
        var running = _running.OrderBy(part => part.Value).Select(part => $"{part.Key} {Report.Format(Stopwatch.GetElapsedTime(part.Value))}");
        output.WriteLine($"{_finished.Count} of {partCount} done{(_running.IsEmpty ? "" : $"; running: {string.Join(", ", running)}")}");
    }
}
