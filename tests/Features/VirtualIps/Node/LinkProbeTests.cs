using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;
using static Fabric.Node.Tests.LinuxMachineBench;

namespace Fabric.Node.Tests;

/// <summary>A real kernel answers the probes.</summary>
[Trait("Feature", "load-balancer")]
public sealed class LinkProbeTests
{
    [SkippableFact]
    public Task A_neighbor_answers_for_its_addresses_of_both_families_and_learns_nothing() => LinuxMachineTests.RunAsync(async bench =>
    {
        using var host = NetworkNamespace.Open(bench.Machine.NetnsPath);
        bench.Beside.Ip("link", "set", "eth0", "address", "02:00:00:00:00:77");
        IpAddress[] free = [IpAddress.Parse("192.0.2.3"), IpAddress.Parse("2001:db8:2::3")];
        var probe = new LinkProbe(host, TimeProvider.System);

        // The link takes a moment to come up.
        await LabWait.UntilAsync(async () => (await probe.RunAsync(Nic, [.. bench.Other], default)).Length == 2, "the neighbor answers");
        var found = await probe.RunAsync(Nic, [.. free, .. bench.Other], default);

        Assert.Equal(bench.Other.Select(address => new ForeignAddress(address, MacAddress.Parse("02:00:00:00:00:77"))), found);
        Assert.DoesNotMatch("192.0.2|2001:db8", bench.Beside.Ip("neighbour", "show"));
        bench.Unplug();
        await Assert.ThrowsAsync<IOException>(() => probe.RunAsync(Nic, [.. free], default));
        await Assert.ThrowsAsync<IOException>(() => probe.RunAsync("fabt-none", [.. free], default));
    });
}
