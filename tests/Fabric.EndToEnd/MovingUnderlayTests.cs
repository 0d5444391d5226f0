using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Nodes that take their address from the default route, as after DHCP.</summary>
public sealed class MovingLab() : EndToEndLab(2)
{
    protected override void Prepare(EndToEndNode node)
    {
        node.Options.Remove("underlay-address");
        AddDefaultRoute(node);
    }

    public static void AddDefaultRoute(EndToEndNode node) => node.Namespace.Ip("route", "add", "default", "via", "10.90.0.254");
}

[Trait("Tier", "all")]
public sealed class MovingUnderlayTests(MovingLab lab) : IClassFixture<MovingLab>
{
    private static readonly TimeSpan s_soon = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task Pods_of_a_node_whose_address_changes_are_reached_at_the_new_one() => lab.TestAsync(async () =>
    {
        var node = lab.Second;
        using var here = await lab.First.AddPodAsync();
        using var there = await node.AddPodAsync();
        LabWait.Until(() => here.Pings(there.Address), "the other node's pod answers");

        // Its routes go with a device's last address.
        node.Namespace.Ip("address", "del", $"{node.Lab.Address}/24", "dev", node.Lab.UnderlayDevice);
        node.Namespace.Ip("address", "add", "10.90.0.77/24", "dev", node.Lab.UnderlayDevice);
        MovingLab.AddDefaultRoute(node);

        await node.WaitForEventAsync<NodeEvent.AgentStopped>(
            e => e.Reason == $"{node.Lab.Address} is no longer an address of this machine; the new address is 10.90.0.77", "the journal says why", s_soon);
        LabWait.Until(() => here.Pings(there.Address), "the other node's pod answers again", s_soon);
        await node.WaitUntilReadyAsync();
        using var later = await node.AddPodAsync();
        LabWait.Until(() => later.Pings(here.Address), "new pods reach the other node");
    });

    [SkippableFact]
    public Task New_pods_have_the_mtu_of_a_way_that_became_narrower() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        var peer = (await lab.Second.StateAsync()).Bridge.Configured!.Vteps.Single();
        node.Namespace.Ip("route", "add", $"{peer}/32", "dev", node.Lab.UnderlayDevice, "mtu", "1400");

        await LabWait.UntilAsync(
            async () => (await node.StateAsync()).Bridge.Configured!.MtuBytes == 1350, "the bridge has what fits through the route", s_soon);
        await node.WaitUntilReadyAsync();
        using var pod = await node.AddPodAsync();
        Assert.Contains("mtu 1350", pod.Namespace.Ip("link", "show", "eth0"), StringComparison.Ordinal);
    });
}
