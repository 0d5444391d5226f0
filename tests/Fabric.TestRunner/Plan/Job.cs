namespace Fabric.TestRunner;

/// <summary>The kernel that a job runs under. A machine that has Open vSwitch's datapath needs no guest, and runs all jobs itself.</summary>
internal enum Kernel
{
    /// <summary>This machine's, with the userspace datapath.</summary>
    Host,

    /// <summary>User-Mode Linux, with the kernel datapath.</summary>
    Uml,

    /// <summary>Debian's own in QEMU, with the kernel datapath.</summary>
    Debian,
}

/// <summary>How many seeds and random cases the tests run. They read it from the variable TEST_TIER.</summary>
internal enum Tier
{
    Quick,
    Release,
    All,
}

/// <summary>One process of a part, in namespaces of its own.</summary>
/// <param name="Project">The folder of the project that must be built, from the root.</param>
internal abstract record Job(string Project, Kernel Kernel)
{
    /// <summary>Its program starts what <see cref="KubernetesOption"/> asks for.</summary>
    public const string KubernetesProject = "tests/Fabric.KubernetesApi";

    public string ProjectName => Path.GetFileName(Project);

    /// <summary>What must be built or installed besides the project.</summary>
    public Needs Needs { get; init; }

    /// <summary>The option of scripts/test-kernel.sh that provides Kubernetes, usually outside the guest; null if the job needs none.</summary>
    public string? KubernetesOption { get; init; }

    /// <summary>Whether it runs on the host, but starts a guest itself. Its namespaces have no network to download one.</summary>
    public bool StartsGuest { get; init; }

    /// <summary>The Debian release whose programs it uses, as scripts/on-debian.sh names it; null: this machine's.</summary>
    public string? Release { get; init; }
}

/// <summary>Tests of one project.</summary>
internal sealed record TestJob(string Project, Kernel Kernel, ClassSelection Classes) : Job(Project, Kernel)
{
    /// <summary>A further condition in the syntax of <c>dotnet test --filter</c>.</summary>
    public string? Condition { get; init; }

    /// <summary>Whether it is no failure if the condition selects no test.</summary>
    public bool MayBeEmpty { get; init; }

    /// <summary>Null: that of the run.</summary>
    public Tier? Tier { get; init; }
}

/// <summary>A project's program, which counts as one test that passes with the exit code 0.</summary>
internal sealed record ProgramJob(string Project, Kernel Kernel, params IReadOnlyList<string> Arguments) : Job(Project, Kernel);

/// <summary>In the order in which they are built.</summary>
[Flags]
internal enum Needs
{
    None = 0,

    /// <summary>Every project of the solution, so that the analyzers see all code.</summary>
    Solution = 1,
    Plugin = 2,
    Agent = 4,
    Cli = 8,
    Ui = 16,
    Images = 32,
    Package = 64,
    ReleasedAgent = 128,
    Arm64 = 512,
    Emulator = 1024,
    Browser = 2048,
    HistoryServer = 4096,
    Programs = Plugin | Agent | Cli | HistoryServer,
}

/// <summary>The kinds of part that don't wait for each other. The values are their priorities for nice(1).</summary>
internal enum Lane
{
    /// <summary>A guest can use one processor only, and needs all of it: with a smaller share, its idle daemons leave nothing for the tests.</summary>
    Guest = -10,
    Host = 0,

    /// <summary>It gets the time that the others leave.</summary>
    Background = 5,
}

/// <summary>Jobs that run one after the other, and have one result. A part of the full tier is a shard.</summary>
/// <param name="Budget">What it should take on two cores beside other parts. A run reports a part that takes longer, and does not fail.</param>
internal sealed record Part(string Name, TimeSpan Budget, params IReadOnlyList<Job> Jobs)
{
    /// <summary>Whether it needs nothing but processors, and has no deadline to meet.</summary>
    public bool IsBackground { get; init; }

    /// <summary>Whether a release needs this shard to be green.</summary>
    public bool IsInGate { get; init; }

    /// <summary>Whether this shard runs a selection of the other shards' tests.</summary>
    public bool IsSelection { get; init; }

    public Lane Lane => Jobs.Min(PriorityOf);

    public Needs Needs => Jobs.Aggregate(Needs.None, (all, job) => all | job.Needs);

    public static Needs NeedsOf(IEnumerable<Part> parts) => parts.Aggregate(Needs.None, (all, part) => all | part.Needs);

    /// <summary>Only a guest gets a guest's priority. With it, the many processes of a lab on the host would starve the other parts.</summary>
    public Lane PriorityOf(Job job) => job.Kernel != Kernel.Host ? Lane.Guest : IsBackground ? Lane.Background : Lane.Host;
}
