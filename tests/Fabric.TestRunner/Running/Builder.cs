using System.Diagnostics;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>Builds what the parts of a run need, one thing after the other: two builds at once would write the same files.</summary>
/// <param name="isNative">Whether the agent is native code, unless the variable NATIVE says otherwise.</param>
internal sealed class Builder(Checkout checkout, string resultFolder, bool isNative)
{
    private static readonly (Needs Needs, string Name, int Minutes, string[] Command)[] s_steps =
    [
        (Needs.Plugin, "the CNI binary", 1, Make("out/fabric-cni")),
        (Needs.Agent, "the agent", 9, Make("out/fabric-node")),
        (Needs.Cli, "the CLI", 2, Make("out/fabric")),
        (Needs.Ui, "the web UI", 2, Make("out/fabric-ui")),
        (Needs.HistoryServer, "the history server", 1, Make("out/fabric-history")),
        (Needs.Images, "the images", 3, Make("out/.test-images")),
        (Needs.Package, "the package", 2, Make("out/.test-package")),
        (Needs.EarlierAgents, "the earlier agents", 10, [Machine.Script("earlier-agents.sh")]),
        (Needs.Arm64, "everything for arm64", 18,
        [
            "sh", "-c", "scripts/install-dependencies.sh arm64 emulator && \"$@\"", "sh",
            .. Make("ARCH=arm64", "RunAnalyzers=false", "out/arm64/.test-images", "out/arm64/.test-package"),
        ]),
        (Needs.Browser, "the browser", 2, [Machine.Script("install-dependencies.sh"), "browser"]),
    ];

    /// <summary>Most parts wait for a build. Beside tests with their many threads, it would get a small share of the processors.</summary>
    private static readonly string[] s_priority = Environment.IsPrivilegedProcess ? ["nice", "-n", "-10"] : [];

    private readonly Dictionary<Needs, TaskCompletionSource<bool>> _built = s_steps.ToDictionary(step => step.Needs, _ => new TaskCompletionSource<bool>());

    public List<Timing> Timings { get; } = [];

    /// <summary>The variables that tell the upgrade tests where the earlier agents are.</summary>
    public IReadOnlyDictionary<string, string> EarlierAgents { get; private set; } = new Dictionary<string, string>();

    /// <summary>Compiles the projects of all parts in one build.</summary>
    public async Task<bool> CompileAsync(IReadOnlyList<Part> parts, CancellationToken cancellationToken)
    {
        var (solution, name) = (Path.Combine(LabCheckout.Root, "Fabric.sln"), "everything");
        if (!parts.Any(part => part.Needs.HasFlag(Needs.Solution)))
        {
            var projects = parts.SelectMany(part => part.Jobs)
                .SelectMany(job => job.KubernetesOption is null ? [job.Project] : new[] { job.Project, Job.KubernetesProject })
                .Distinct().Select(project => checkout.FilesIn(project).Single(Checkout.IsProject));
            var filter = Path.Combine(resultFolder, "projects.slnf");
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
        var native = Environment.GetEnvironmentVariable("NATIVE") ?? (isNative ? "1" : "0");
        foreach (var (built, name, minutes, command) in s_steps.Where(step => needs.HasFlag(step.Needs)))
        {
            var began = Stopwatch.GetTimestamp();
            var succeeded = built == Needs.EarlierAgents
                ? await BuildEarlierAgentsAsync([.. s_priority, .. command], cancellationToken)
                : await ChildProcess.SucceedsAsync([.. s_priority, "env", $"NATIVE={native}", .. command], cancellationToken);
            Timings.Add(new Timing($"building {name}", Stopwatch.GetElapsedTime(began), TimeSpan.FromMinutes(minutes)));
            _built[built].SetResult(succeeded);
        }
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

    private async Task<bool> BuildEarlierAgentsAsync(string[] command, CancellationToken cancellationToken)
    {
        var (exitCode, output) = await ChildProcess.CaptureAsync(command, cancellationToken);
        if (exitCode == 0)
            EarlierAgents = output.Split('\n').Select(line => line.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
        return exitCode == 0;
    }
}
