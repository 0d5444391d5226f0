namespace Fabric.TestRunner;

/// <summary>Creates the jobs of the test projects, with what each project always needs.</summary>
internal static class Jobs
{
    public const string EndToEnd = "tests/Fabric.EndToEnd", KernelTests = "tests/Fabric.Kernel", NodeTests = "tests/Fabric.Node.Tests",
        Simulation = "tests/Fabric.Simulation";

    /// <summary>Tests with the trait Tier=kernel need modules that small kernels lack.</summary>
    public static TestJob OnHost(string project, ClassSelection? classes = null) =>
        new(project, Kernel.Host, classes ?? ClassSelection.All) { Needs = NeedsOf(project), Condition = "Tier!=kernel" };

    public static TestJob InGuest(string project, ClassSelection? classes = null) =>
        new(project, Kernel.Uml, classes ?? ClassSelection.All)
        {
            Needs = NeedsOf(project),
            KubernetesOption = project == KernelTests ? "--api-server" : null,
        };

    public static TestJob Needing(this TestJob job, Needs more) => job with { Needs = job.Needs | more };

    /// <summary>Its labs get real control planes, which run outside the guest.</summary>
    public static TestJob WithKubernetes(this TestJob job) => job with { KubernetesOption = "--control-planes" };

    public static TestJob Where(this TestJob job, string condition) => job with { Condition = job.Condition is null ? condition : $"{job.Condition}&{condition}" };

    private static Needs NeedsOf(string project) => project switch
    {
        "tests/Fabric.Tidy" => Needs.Solution,
        "tests/Fabric.Cni.Tests" => Needs.Plugin,
        "tests/Fabric.Cli.Tests" => Needs.Cli,
        "tests/Fabric.Browser" => Needs.Programs | Needs.Ui | Needs.Browser,
        EndToEnd or KernelTests => Needs.Programs,
        _ => Needs.None,
    };
}
