using static Fabric.TestRunner.Jobs;

namespace Fabric.TestRunner;

/// <summary>What <c>make test</c> runs: every test without a tier. It needs no guest.</summary>
internal static class QuickTier
{
    public static readonly TimeSpan Budget = TimeSpan.FromMinutes(10);

    private const string Condition = "Tier!=release&Tier!=all";

    /// <summary>These start no daemon, and have no deadline to meet.</summary>
    private static readonly string[] s_background =
        ["Fabric.Features.Tests", "Fabric.History.Tests", "Fabric.Messages.Tests", "Fabric.Simulation", "Fabric.Tidy", "Fabric.TestRunner.Tests"];

    /// <summary>These wait for daemons much of the time. At the end of a run they would leave the processors idle.</summary>
    private static readonly string[] s_first = ["Fabric.Cluster.Tests", "Fabric.Node.Tests", "Fabric.Remoting.Tests"];

    /// <summary>The least that shows that a distribution's kernel takes Fabric's flows and rules. In QEMU, its start alone would exceed the budget.</summary>
    private static readonly Part s_debianKernel =
        new("debian-kernel", TimeSpan.FromMinutes(10), InGuest(KernelTests).Where("Debian=quick") with { Kernel = Kernel.Debian });

    /// <param name="named">Parts and projects that are asked for by name. A project that has only slow tests runs those.</param>
    /// <param name="needsGuest">Whether this machine lacks the kernel datapath. Then its tests run only if they are named.</param>
    public static IReadOnlyList<Part> Of(Checkout checkout, IReadOnlyList<string> named, bool needsGuest) =>
    [
        .. !needsGuest || named.Contains(s_debianKernel.Name) || named.Contains(s_debianKernel.Jobs[0].ProjectName) ? [s_debianKernel] : Array.Empty<Part>(),
        new("end-to-end", TimeSpan.FromMinutes(5), OnHost(EndToEnd, Shards.UserspaceClasses).Where(Condition)),
        .. from project in checkout.TestProjects.Except([EndToEnd, KernelTests])
           let isSlow = checkout.ClassesOf(project).All(found => found.IsSlow)
           let job = isSlow ? OnHost(project) : OnHost(project).Where(Condition)
           where !isSlow || named.Contains(job.ProjectName)
           orderby s_first.Contains(job.ProjectName) descending
           select new Part(job.ProjectName, TimeSpan.FromMinutes(5), job) { IsBackground = s_background.Contains(job.ProjectName) },
    ];
}
