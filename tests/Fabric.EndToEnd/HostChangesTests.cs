using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>No regular look at the flows comes to the aid of what is noticed at once.</summary>
public sealed class HostChangesLab() : EndToEndLab(2, ("audit-interval", "1h"));

/// <summary>What firewalls, network managers and hands do to a node's network cuts no pod off for longer than a moment.</summary>
[Trait("Tier", "all")]
public sealed class HostChangesTests(HostChangesLab lab) : IClassFixture<HostChangesLab>
{
    [SkippableFact]
    public Task A_host_end_that_is_set_down_comes_up_again_and_the_pods_history_says_why() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();

        lab.First.Namespace.Ip("link", "set", pod.HostInterface, "down");

        await lab.First.WaitForEventAsync<PortEvent.LinkRepaired>(r => r.Findings is ["it was down"], "the repair is recorded");
        LabWait.Until(() => other.Pings(pod.Address), "the pod answers again");
    });

    [SkippableFact]
    public Task After_a_firewalls_reload_pods_have_their_gateway_and_the_outside() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        var gateway = await GatewayAsync(lab.First);
        pod.MustPing(gateway);

        // All of Fabric's that a flushed ruleset takes; the test's own underlay needs the rest of it.
        var isKernel = lab.Underlay.Datapath.IsKernel;
        lab.First.Namespace.Run("nft", isKernel ? "delete table inet fabric" : "delete table inet fabric; delete table netdev fabric");

        if (!isKernel)
        {
            await lab.First.WaitForEventAsync<PortEvent.LinkRepaired>(
                r => r.Findings.Contains("the node's network stack answered the pod instead of Open vSwitch"), "the repair is recorded");
        }
        LabWait.Until(() => lab.First.Namespace.Run("nft", "list", "tables").Contains("inet fabric", StringComparison.Ordinal), "the node's rules are back");
        LabWait.Until(() => pod.Pings(gateway), "the gateway answers, and not the pod's own host end");
    });

    [SkippableFact]
    public Task A_gateway_device_that_was_emptied_has_its_addresses_and_routes_again() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var remote = await lab.Second.AddPodAsync();
        var gateway = await GatewayAsync(lab.First);

        // As systemd-networkd does it to devices that it does not know, when it is restarted.
        lab.First.Namespace.Ip("address", "flush", "dev", EndToEndNode.Gateway);
        lab.First.Namespace.Ip("link", "set", EndToEndNode.Gateway, "down");

        LabWait.Until(() => pod.Pings(gateway), "the gateway answers again");
        LabWait.Until(() => lab.First.Namespace.Ip("route", "get", $"{remote.Address}").Contains(EndToEndNode.Gateway, StringComparison.Ordinal),
            "the node has its route to other nodes' pods again");
    });

    [SkippableFact]
    public Task Flows_that_somebody_deletes_are_back_at_once() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();
        var before = BridgeRecorder.DumpFlows(lab.First.Ovs);

        lab.First.Ovs.Ofctl("-O", "OpenFlow15", "del-flows", EndToEndNode.BridgeName);

        await lab.First.WaitForEventAsync<FlowEvent.DriftFound>(drift => drift.MissingCount == before.Count, "the loss is recorded");
        LabWait.Until(() => other.Pings(pod.Address), "the pods reach each other again");
        Assert.Equal(before, BridgeRecorder.DumpFlows(lab.First.Ovs));
    });

    [SkippableFact]
    public Task A_deleted_port_of_a_pod_is_added_again_and_recorded() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();

        lab.First.Ovs.Vsctl("del-port", EndToEndNode.BridgeName, pod.HostInterface);

        await LabWait.UntilAsync(async () => (await lab.First.EventsAsync()).Any(e =>
            e.Event is PortEvent.LinkRepaired { Findings: ["its port was missing from the bridge"] }
            && e.Envelope.Stream.Key.StartsWith(pod.ContainerId, StringComparison.Ordinal)), "the repair is recorded");
        LabWait.Until(() => other.Pings(pod.Address), "the pods reach each other again");
        Assert.Contains($"the missing port of {pod.ContainerId}", lab.First.Log, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task Ports_that_are_deleted_together_are_logged_in_one_line() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();
        var before = lab.First.Log.Length;

        lab.First.Ovs.Vsctl("del-port", pod.HostInterface, "--", "del-port", other.HostInterface);

        LabWait.Until(() => lab.First.Log[before..].Contains("2 missing pod ports were added again", StringComparison.Ordinal), "the repair is logged");
        LabWait.Until(() => other.Pings(pod.Address), "the pods reach each other again");
    });

    [SkippableTheory]
    [InlineData("ovs-vsctl del-port fabric-gw", "port fabric-gw was removed")]
    [InlineData("ovs-vsctl del-port fabric-tunnel", "port fabric-tunnel was removed")]
    [InlineData("ovs-vsctl set Interface fabric-tunnel options:dst_port=9", "port fabric-tunnel was changed")]
    [InlineData("ovs-vsctl set-fail-mode br-fabric standalone", "the settings of bridge br-fabric were changed")]
    [InlineData("ovs-vsctl del-br br-fabric", "")]
    [InlineData("ip link delete fabric-gw", "")]
    public Task The_bridge_and_its_own_ports_are_repaired(string command, string reason) => lab.TestAsync(async () =>
    {
        Skip.If(lab.Underlay.Datapath.IsKernel && command.StartsWith("ip link delete", StringComparison.Ordinal),
            "the kernel refuses to delete an internal port of its datapath");
        using var pod = await lab.First.AddPodAsync();
        using var remote = await lab.Second.AddPodAsync();
        var gateway = await GatewayAsync(lab.First);
        var before = (await lab.First.EventsAsync()).Length;

        lab.First.Namespace.Run(command.Split(' '), new Dictionary<string, string> { ["OVS_RUNDIR"] = lab.First.Ovs.RunFolder });

        await LabWait.UntilAsync(
            async () => (await lab.First.EventsAsync()).Skip(before).Any(e => e.Event is NodeEvent.SwitchRecovered), "the repair is recorded");
        Assert.StartsWith(reason, (await lab.First.EventsAsync()).Skip(before).Select(e => e.Event).OfType<NodeEvent.SwitchLost>().First().Reason,
            StringComparison.Ordinal);
        LabWait.Until(() => pod.Pings(gateway) && pod.Pings(remote.Address), "the pod reaches its node and a pod of another node");
        Assert.Equal("secure", lab.First.Ovs.Vsctl("get-fail-mode", EndToEndNode.BridgeName).Trim());
    });

    [SkippableFact]
    public Task A_check_and_a_repeated_add_answer_only_once_traffic_passes() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();

        lab.First.Namespace.Ip("link", "set", pod.HostInterface, "down");
        (await pod.CheckAsync()).MustSucceed();
        Assert.Contains("state UP", lab.First.Namespace.Ip("link", "show", pod.HostInterface), StringComparison.Ordinal);

        lab.First.Namespace.Ip("link", "set", pod.HostInterface, "down");
        (await pod.Call("ADD").RunAsync()).MustSucceed();
        Assert.Contains("state UP", lab.First.Namespace.Ip("link", "show", pod.HostInterface), StringComparison.Ordinal);
        LabWait.Until(() => other.Pings(pod.Address), "the pod answers");
    });

    private static async Task<string> GatewayAsync(EndToEndNode node) =>
        (await node.StateAsync()).Bridge.Configured!.PodCidrs[0].At(1).ToString();
}
