using static Fabric.TestRunner.Jobs;

namespace Fabric.TestRunner;

/// <summary>What <c>make test</c> runs: every test without a tier. It never needs User-Mode Linux.</summary>
internal static class QuickTier
{
    public static readonly TimeSpan Budget = TimeSpan.FromMinutes(15);

    private const string Condition = "Tier!=all";

    /// <summary>These start no daemon, and have no deadline to meet.</summary>
    private static readonly string[] s_background =
        ["Fabric.Features.Tests", "Fabric.History.Tests", "Fabric.Messages.Tests", "Fabric.Simulation", "Fabric.Tidy", "Fabric.TestRunner.Tests"];

    /// <summary>These wait for daemons much of the time. At the end of a run they would leave the processors idle.</summary>
    private static readonly string[] s_first = ["Fabric.Cluster.Tests", "Fabric.Node.Tests", "Fabric.Remoting.Tests"];

    /// <summary>Emulation is slow, so this is the least that shows that a distribution's kernel and its modules take Fabric's flows and rules.</summary>
    private static readonly Part s_debianKernel =
        new("debian-kernel", TimeSpan.FromMinutes(8), InGuest(KernelTests).Where("Debian=quick") with { Kernel = Kernel.Debian });

    /// <param name="named">Projects that are asked for by name. One that has only slow tests runs those.</param>
    public static IReadOnlyList<Part> Of(Checkout checkout, params IReadOnlyList<string> named) =>
    [
        s_debianKernel,
        new("end-to-end", TimeSpan.FromMinutes(9), OnHost(EndToEnd, Shards.UserspaceClasses).Where(Condition)),
        .. from project in checkout.TestProjects.Except([EndToEnd, KernelTests])
           let isSlow = checkout.ClassesOf(project).All(found => found.IsSlow)
           let job = isSlow ? OnHost(project) : OnHost(project).Where(Condition)
           where !isSlow || named.Contains(job.ProjectName)
           orderby s_first.Contains(job.ProjectName) descending
           select new Part(job.ProjectName, TimeSpan.FromMinutes(6), job) { IsBackground = s_background.Contains(job.ProjectName) },
    ];
}
