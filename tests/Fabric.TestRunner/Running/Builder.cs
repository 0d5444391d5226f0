using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>Builds what the parts of a run need, one thing after the other: two builds at once would write the same files.</summary>
/// <param name="isNative">Whether the agent is native code, unless the variable NATIVE says otherwise.</param>
/// <param name="isPrebuilt">Whether the checkout has the results of <c>--build-only</c>. Then only the steps run that prepare the machine.</param>
internal sealed class Builder(Checkout checkout, bool isNative, bool isPrebuilt)
{
    private static readonly Step[] s_steps =
    [
        new(Needs.Plugin, "the CNI binary", 1, Make("out/fabric-cni")),
        new(Needs.Agent, "the agent", 9, Make("out/fabric-node")),
        new(Needs.Cli, "the CLI", 2, Make("out/fabric")),
        new(Needs.Ui, "the web UI", 2, Make("out/fabric-ui")),
        new(Needs.HistoryServer, "the history server", 1, Make("out/fabric-history")),
        new(Needs.Images, "the images", 3, Make("out/.test-images")),
        new(Needs.Package, "the package", 2, Make("out/.test-package")),
        new(Needs.ReleasedAgent, "the released agent", 5, [Machine.Script("released-agent.sh")], IsForMachine: true, "RELEASED_AGENT"),
        new(Needs.Emulator, "the emulator for arm64", 2, [Machine.Script("install-dependencies.sh"), "arm64", "emulator"], IsForMachine: true),
        new(Needs.Arm64, "everything for arm64", 18, Make("ARCH=arm64", "RunAnalyzers=false", "out/arm64/.test-images", "out/arm64/.test-package")),
        new(Needs.Browser, "the browser", 2, [Machine.Script("install-dependencies.sh"), "browser"], IsForMachine: true),
    ];

    /// <summary>Most parts wait for a build. Beside tests with their many threads, it would get a small share of the processors.</summary>
    private static readonly string[] s_priority = Environment.IsPrivilegedProcess ? ["nice", "-n", "-10"] : [];

    private readonly Dictionary<Needs, TaskCompletionSource<bool>> _built = s_steps.ToDictionary(step => step.Needs, _ => new TaskCompletionSource<bool>());

    public List<Timing> Timings { get; } = [];

    /// <summary>The variables that tell tests where to find what was built outside the checkout.</summary>
    public ConcurrentDictionary<string, string> Variables { get; } = [];

    /// <summary>Compiles the projects of all parts in one build.</summary>
    public async Task<bool> CompileAsync(IReadOnlyList<Part> parts, CancellationToken cancellationToken)
    {
        if (isPrebuilt)
            return true;
        var (solution, name) = (Path.Combine(LabCheckout.Root, "Fabric.sln"), "everything");
        if (!parts.Any(part => part.Needs.HasFlag(Needs.Solution)))
        {
            var projects = parts.SelectMany(part => part.Jobs)
                .SelectMany(job => job.KubernetesOption is null ? [job.Project] : new[] { job.Project, Job.KubernetesProject })
                .Distinct().Select(project => checkout.FilesIn(project).Single(Checkout.IsProject));
            var filter = Path.Combine(Machine.ResultFolder, "projects.slnf");
            await File.WriteAllTextAsync(filter, JsonSerializer.Serialize(new { solution = new { path = solution, projects } }), cancellationToken);
            (solution, name) = (filter, "the tests");
        }
        string[] build = [Machine.Script("compile"), "build", solution, "-c", "Release", "-v", "q", "-tl:off", "-clp:ErrorsOnly"];
        var began = Stopwatch.GetTimestamp();
        var succeeded = await ChildProcess.SucceedsAsync([.. s_priority, Machine.Script("step"), $"building {name}", .. build], cancellationToken);
        Timings.Add(new Timing($"compiling {name}", Stopwatch.GetElapsedTime(began), TimeSpan.FromMinutes(4)));
        return succeeded;
    }

    /// <summary>Builds the programs, images and packages. After a failure it goes on, so that the parts which do not need that one still run.</summary>
    public async Task BuildAsync(Needs needs, CancellationToken cancellationToken)
    {
        foreach (var step in s_steps.Where(step => needs.HasFlag(step.Needs)))
            _built[step.Needs].SetResult((isPrebuilt && !step.IsForMachine) || await RunAsync(step, cancellationToken));
    }

    /// <summary>Completes when <see cref="BuildAsync"/> has built these, with the name of the first that failed.</summary>
    public async Task<string?> WaitAsync(Needs needs)
    {
        foreach (var step in s_steps.Where(step => needs.HasFlag(step.Needs)))
        {
            if (!await _built[step.Needs].Task)
                return step.Name;
        }
        return null;
    }

    /// <summary>A new commit alone is no reason to build a program again: no test looks at the one that it names.</summary>
    private static string[] Make(params string[] arguments) => ["make", "--no-print-directory", "--silent", "COMMIT=", .. arguments];

    private async Task<bool> RunAsync(Step step, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        var native = Environment.GetEnvironmentVariable("NATIVE") ?? (isNative ? "1" : "0");
        string[] command = [.. s_priority, "env", $"NATIVE={native}", .. step.Command];
        bool succeeded;
        if (step.Variable is null)
        {
            succeeded = await ChildProcess.SucceedsAsync(command, cancellationToken);
        }
        else
        {
            (var exitCode, Variables[step.Variable]) = await ChildProcess.CaptureAsync(command, cancellationToken);
            succeeded = exitCode == 0;
        }
        Timings.Add(new Timing($"building {step.Name}", Stopwatch.GetElapsedTime(began), TimeSpan.FromMinutes(step.Minutes)));
        return succeeded;
    }

    /// <param name="IsForMachine">Whether its result is outside the checkout: an installed package, or a file in the cache.</param>
    /// <param name="Variable">The variable in which tests get the path that the command prints.</param>
    private sealed record Step(Needs Needs, string Name, int Minutes, string[] Command, bool IsForMachine = false, string? Variable = null);
}
