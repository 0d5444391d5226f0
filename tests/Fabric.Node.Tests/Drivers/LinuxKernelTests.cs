using System.Collections.Concurrent;
using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Lab;

namespace Fabric.Node.Tests;

/// <summary>The real kernel, in namespaces of its own.</summary>
public sealed class LinuxKernelTests : KernelContract
{
    protected override async Task RunOnKernelAsync(Func<KernelBench, Task> test, string name)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        var behindReplies = new ConcurrentQueue<string>();
        using (var bench = new LinuxKernelBench(behindReplies.Enqueue))
            await test(bench);
        Assert.Empty(behindReplies);
    }

    [SkippableFact]
    public async Task Changes_to_a_host_end_are_reported_and_repaired()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var bench = new LinuxKernelBench(static failure => Assert.Fail(failure));
        using var pod = bench.NewSandbox();
        var request = KernelBench.Request(1);
        var made = await bench.Kernel.AttachAsync(request, pod, CancellationToken.None);
        var wanted = new HostLinkRequest(request.Attachment, request.HostInterface, made.HostIfIndex, made.HostMac, request.MtuBytes);
        var name = request.HostInterface.Value;

        bench.Host.Ip("link", "set", name, "mtu", "1200", "address", "02:00:00:00:00:99");
        bench.Host.Ip("link", "set", name, "alias", "web");
        bench.Host.Ip("link", "set", name, "down");
        bench.Host.Ip("link", "set", name, "name", "fabtother");
        bench.Host.Run("nft", "flush", "ruleset");

        var repair = Assert.Single(await bench.Kernel.RepairLinksAsync([wanted], CancellationToken.None));
        Assert.Equal(
            ["it was called fabtother", "its alias was web", "its MAC was 02:00:00:00:00:99", "its MTU was 1200", "it was down", "the node's network stack answered the pod instead of Open vSwitch"],
            repair.Findings.AsEnumerable());
        Assert.Empty(await bench.Kernel.RepairLinksAsync([wanted], CancellationToken.None));
        Assert.Contains($"drop-{name}", bench.Host.Run("nft", "list", "table", "netdev", "fabric"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_host_end_that_is_being_deleted_is_not_repaired()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var bench = new LinuxKernelBench(static failure => Assert.Fail(failure));
        using var pod = bench.NewSandbox();
        var request = KernelBench.Request(1);
        var link = await bench.Kernel.AttachAsync(request, pod, CancellationToken.None);
        var desired = new HostLinkRequest(request.Attachment, request.HostInterface, link.HostIfIndex, link.HostMac, request.MtuBytes);

        bench.Host.Ip("link", "set", request.HostInterface.Value, "down");
        bench.Host.Ip("link", "set", request.HostInterface.Value, "name", "fabtgone", "group", $"{LinkReaper.RemovalGroup}");

        Assert.Empty(await bench.Kernel.RepairLinksAsync([desired], CancellationToken.None));
    }
}
