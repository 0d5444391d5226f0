using System.Collections;
using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Xml;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>What one or more jobs have shown, and what they have cost.</summary>
internal sealed record JobResult(IReadOnlyList<TestResult> Tests, TimeSpan ProcessorTime = default);

/// <summary>Runs jobs. Each leaves NAME.log and NAME.trx in the result folder.</summary>
/// <param name="tier">For jobs that name none.</param>
internal sealed partial class JobRunner(Checkout checkout, Machine machine, Builder builder, string resultFolder, Tier tier)
{
    private const int ShownLogLines = 60;

    /// <summary>Only ends a job that hangs. It is far above any budget, because a busy machine must not fail a test.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(120);

    /// <summary>Not <c>dotnet test</c>, which only starts this program: each further .NET process costs a guest many seconds.</summary>
    private readonly Lazy<Task<string>> _vstest = new(async () => Path.Combine(
        (await ChildProcess.CaptureAsync(["dotnet", "msbuild", "tests/Fabric.TestRunner", "-getProperty:MSBuildToolsPath"], default)).Output, "vstest.console.dll"));

    public async Task<JobResult> RunAsync(string name, Job job, Lane lane, CancellationToken cancellationToken)
    {
        if (!File.Exists(AssemblyOf(job)))
            return new JobResult([new TestResult(name, Outcome.Failed, Detail: $"{job.ProjectName} is not built: run with --build-only first, or without --no-build")]);
        var files = Path.Combine(resultFolder, name);
        foreach (var ending in (string[])["trx", "left"])
            File.Delete($"{files}.{ending}");
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        var began = Stopwatch.GetTimestamp();
        var processorTime = TimeSpan.Zero;
        string? fault;
        try
        {
            string[] command = [.. Launcher(job, files, lane), .. await CommandAsync(job, name)];
            (var exitCode, processorTime) = await ChildProcess.LogAsync(command, EnvironmentOf(job), $"{files}.log", deadline.Token);
            fault = exitCode == 0 ? null : $"it ended with status {exitCode}";
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            fault = $"it was stopped after {s_timeout.TotalMinutes} minutes";
        }

        var tests = job is ProgramJob && fault is null ? [new TestResult(name, Outcome.Passed, Stopwatch.GetElapsedTime(began))] : ReadTests($"{files}.trx");
        fault ??= tests.Count == 0 && job is not TestJob { MayBeEmpty: true } ? "it ran no test" : null;
        var log = File.ReadAllLines($"{files}.log");
        if (fault is not null && (!tests.Exists(test => test.Outcome == Outcome.Failed) || log.Any(line => line.Contains("Aborted", StringComparison.Ordinal))))
            tests.Add(new TestResult(name, Outcome.Failed, Detail: string.Join('\n', [$"{fault}; {files}.log ends with:", .. log.TakeLast(ShownLogLines)])));
        if (File.Exists($"{files}.left") && File.ReadAllText($"{files}.left").Trim() is { Length: > 0 } left)
        {
            string[] detail = ["the tests left behind (gone now):", left, $"{files}.log ends with:", .. log.TakeLast(ShownLogLines)];
            tests.Add(new TestResult($"{name}: cleanup", Outcome.Failed, Detail: string.Join('\n', detail)));
        }
        return new JobResult(tests, processorTime);
    }

    private static string AssemblyOf(Job job) => Path.Combine(LabCheckout.Root, job.Project, "bin", "Release", "net10.0", $"{job.ProjectName}.dll");

    private static List<TestResult> ReadTests(string file)
    {
        try
        {
            return TrxFile.Parse(File.ReadAllText(file));
        }
        catch (Exception e) when (e is FileNotFoundException or XmlException)
        {
            return [];
        }
    }

    private IEnumerable<string> Launcher(Job job, string files, Lane lane) =>
    [
        "nice", "-n", $"{(int)lane}",
        .. job.Release is { } release ? [Machine.Script("on-debian.sh"), release] : Array.Empty<string>(),
        // A guest's setup changes the network, so it is isolated in any case.
        .. machine.CanIsolate || job.Kernel != Kernel.Host
            ? [.. Machine.Isolation, Machine.Script("test-isolated.sh"), $"{files}.left"] : Array.Empty<string>(),
        .. job.Kernel == Kernel.Host ? [] : new[] { Machine.Script("test-kernel.sh"), job.KubernetesOption }.OfType<string>(),
    ];

    private async Task<IEnumerable<string>> CommandAsync(Job job, string name)
    {
        var assembly = AssemblyOf(job);
        if (job is not TestJob tests)
            return ["dotnet", assembly, .. ((ProgramJob)job).Arguments];
        var filter = string.Join('&', new[] { tests.Classes.FilterFor(checkout.ClassesOf(job.Project)), tests.Condition }.OfType<string>());
        var hang = Environment.GetEnvironmentVariable("FABRIC_TEST_HANG") ?? (tier == Tier.Quick ? "8m" : "40m");
        return
        [
            "dotnet", await _vstest.Value, assembly, "--nologo", $"--ResultsDirectory:{resultFolder}", $"--logger:trx;LogFileName={name}.trx",
            "--logger:console;verbosity=normal", .. filter.Length > 0 ? [$"--TestCaseFilter:{filter}"] : Array.Empty<string>(),
            // It names a test that hangs, but is one more process.
            .. job.Kernel == Kernel.Host ? [$"--Blame:CollectHangDump;TestTimeout={hang};HangDumpType=None"] : Array.Empty<string>(),
        ];
    }

    /// <summary>Only what is meant for tests is inherited: daemons take other variables for options, and clients for a proxy's address.</summary>
    private Dictionary<string, string> EnvironmentOf(Job job)
    {
        var variables = new Dictionary<string, string>(builder.Variables)
        {
            ["LC_ALL"] = "C.UTF-8",
            ["TEST_TIER"] = $"{(job as TestJob)?.Tier ?? tier}".ToLowerInvariant(),
            ["LAB_DATAPATH"] = "userspace",
            // A daemon that no test has disposed ends when their process exits. By default that is killed 100 ms after the last test.
            ["VSTEST_TESTHOST_SHUTDOWN_TIMEOUT"] = "30000",
            ["VSTEST_CONNECTION_TIMEOUT"] = "600",
        };
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            // Agents refuse variables FABRIC_* that are no options.
            if (variable.Key is string name && (Inherited().IsMatch(name) || (ForTestsWithoutAgents().IsMatch(name) && !job.Needs.HasFlag(Needs.Agent))))
                variables[name] = (string)variable.Value!;
        }
        if (machine.Kubernetes.Length > 0)
            (variables["KUBEBUILDER_ASSETS"], variables["PATH"]) = (machine.Kubernetes, $"{variables["PATH"]}:{machine.Kubernetes}");
        if (job.Kernel != Kernel.Host)
            (variables["GUEST"], variables["GUEST_WRITABLE"]) = (Guests.NameOf(job.Kernel), resultFolder);
        return variables;
    }

    [GeneratedRegex("^((PATH|HOME|CI|XDG_CACHE_HOME|CHROMIUM|LAB_DATAPATH|TEST_SEEDS?|TEST_FIRST_SEED|TEST_CASE)$|(DOTNET|GUEST|VSTEST)_)")]
    private static partial Regex Inherited();

    [GeneratedRegex("^FABRIC_(SEED|SEEDS|FIRST_SEED|SEEDS_UNTIL|TRACE|STORE_JOURNAL|WRITE_GOLDEN)$")]
    private static partial Regex ForTestsWithoutAgents();
}
