using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>A provider network: what its flows add to those of a virtual network.</summary>
public sealed class UplinkFlowsTests
{
    private static readonly NetworkParameters Isolated = PipelineExample.Network with
    {
        Vni = new Vni(4096),
        ConntrackZone = 2,
        Gateway = null,
        OwnerId = 21,
        ClusterCidrs = [Cidr.Parse("172.16.33.0/24")],
    };

    private static readonly NetworkParameters Network = Isolated with
    {
        Uplink = new Uplink
        {
            Port = new(3), VlanId = 100, ExternalCidrs = [Cidr.Parse("172.16.33.2/32")], Blocks = [Cidr.Parse("172.16.33.16/28")],
        },
    };

    private static readonly Peer Neighbour = PipelineExample.Peer with { OwnerId = 22, PodCidrs = [Cidr.Parse("172.16.33.32/28")] };

    private static readonly PodEndpoint Pod = PipelineExample.Pod with
    {
        Port = new(12), Mac = MacAddress.Parse("0a:58:0a:f4:01:0c"), OwnerId = 23, Addresses = [IpAddress.Parse("172.16.33.17")],
    };

    private static ImmutableArray<Flow> Of(NetworkParameters network) =>
        [.. UplinkFlows.For(network), .. UplinkFlows.ForPeer(network, Neighbour), .. UplinkFlows.ForPod(network, Pod)];

    [Fact]
    public void The_document_shows_exactly_these_flows()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
            .SkipWhile(l => l != "```uplink").Skip(1).TakeWhile(l => l != "```").Where(l => !l.StartsWith('#'));

        Assert.Equal(string.Join('\n', Of(Network).OrderBy(f => f.Table).Select(f => f.ToString())), string.Join('\n', documented));
    }

    [Fact]
    public void Uplink_flows_do_not_collide_with_other_flows()
    {
        var dual = Network with
        {
            ClusterCidrs = [.. Network.ClusterCidrs, Cidr.Parse("fd09::/64")],
            Uplink = Network.Uplink! with
            {
                ExternalCidrs = [.. Network.Uplink.ExternalCidrs, Cidr.Parse("fd09::2/128")], Blocks = [.. Network.Uplink.Blocks, Cidr.Parse("fd09::100/120")],
            },
        };
        var pod = Pod with { Addresses = [.. Pod.Addresses, IpAddress.Parse("fd09::101")] };
        ImmutableArray<Flow> all =
        [
            .. PipelineExample.Flows, .. BridgeFlows.ForExtraNetwork(dual), .. PodFlows.For(dual, pod), .. PeerFlows.For(dual, Neighbour),
            .. UplinkFlows.For(dual), .. UplinkFlows.ForPeer(dual, Neighbour), .. UplinkFlows.ForPod(dual, pod),
        ];

        Assert.Equal(all.Length, all.Select(f => f.Key).Distinct().Count());
        Assert.All(all, flow => Assert.All(flow.Actions.OfType<GotoTableAction>(), action => Assert.True(action.Table > flow.Table)));
    }

    [Fact]
    public void Without_a_VLAN_frames_enter_and_leave_untagged()
    {
        var flows = UplinkFlows.For(Network with { Uplink = Network.Uplink! with { VlanId = null } }).Select(f => f.ToString()).ToList();

        Assert.DoesNotContain(flows, f => f.Contains("vlan", StringComparison.Ordinal));
        Assert.Single(flows, f => f.Contains("in_port=3 ", StringComparison.Ordinal));
    }

    [Fact]
    public void A_network_without_an_uplink_has_no_uplink_flows() => Assert.Empty(Of(Isolated));

    /// <summary>
    /// The pod db at port 12 is isolated in both directions. Its one rule lets 172.16.33.2, outside, and 172.16.33.33, a pod of the peer, reach TCP port 80.
    /// </summary>
    public static TheoryData<string, string> Packets => new()
    {
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.2,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "port 12" },
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.2,nw_dst=172.16.33.17,tp_dst=81,tcp_flags=syn", "IngressDefault" },
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.3,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "IngressDefault" },
        // Nobody outside is the peer's pod, also by way of the virtual router.
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.33,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "ArpNdResponder" },
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:fa:b0:00:00:01,nw_src=172.16.33.33,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "ArpNdResponder" },
        { "in_port=3,dl_vlan=100,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.2,nw_dst=172.16.33.33,tp_dst=80,tcp_flags=syn", "Forward" },
        { "in_port=3,dl_vlan=101,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.2,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "Classifier" },
        { "in_port=3,tcp,dl_dst=0a:58:00:00:00:0c,nw_src=172.16.33.2,nw_dst=172.16.33.17,tp_dst=80,tcp_flags=syn", "Classifier" },
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=02:00:00:00:00:02,nw_src=172.16.33.17,nw_dst=172.16.33.2,tp_dst=80,tcp_flags=syn", "EgressDefault" },
        // No policy selects the pod at port 13.
        { "in_port=13,tcp,dl_src=0a:58:00:00:00:0d,dl_dst=02:00:00:00:00:02,nw_src=172.16.33.18,nw_dst=172.16.33.2,tp_dst=80,tcp_flags=syn", "port 3, VLAN 100" },
        { "in_port=13,tcp,dl_src=0a:58:00:00:00:0d,dl_dst=0a:fa:b0:00:00:01,nw_src=172.16.33.18,nw_dst=172.16.33.33,tp_dst=80,tcp_flags=syn", "port 1" },
    };

    [Theory]
    [MemberData(nameof(Packets))]
    public void Policies_apply_to_external_machines(string packet, string end) =>
        Assert.Equal(end, EndOf(PacketTrace.Run(FlowTables.Of(FlowsOfNode()), Packet.Parse(packet), new TraceOptions { Connections = [ConnectionState.New] })));

    [SkippableFact]
    public async Task Open_vSwitch_accepts_the_flows_and_forwards_as_expected()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-lan-").FullName, TimeProvider.System, deadline.Token);
        ImmutableArray<PortSpec> ports =
            [.. new[] { 1, 3, 12, 13 }.Select(n => new PortSpec(string.Create(CultureInfo.InvariantCulture, $"p{n}")) { OfPortRequest = n })];
        await scratch.AddBridgeAsync("br-lan", ports, FlowsOfNode(), deadline.Token);

        foreach (var row in Packets)
        {
            var trace = await scratch.TraceAsync("br-lan", Packet.Parse((string)row[0]), [ConnectionState.New], deadline.Token);
            Assert.True((string)row[1] == EndOf(trace), $"{row[0]} should end at {row[1]}:\n{trace}");
        }
        // What Open vSwitch prints is what the document shows.
        await scratch.AddBridgeAsync("br-doc", [], Of(Network), deadline.Token);
        await using var connection = await OpenFlowConnection.ConnectAsync($"unix:{scratch.Folder}/br-doc.mgmt", TimeProvider.System);
        Assert.Equal(Of(Network).Select(f => f.ToString()).Order(StringComparer.Ordinal),
            (await connection.DumpFlowsAsync(cancellationToken: deadline.Token)).Select(f => f.ToString()).Order(StringComparer.Ordinal));
    }

    private static string EndOf(PacketTrace trace) => trace.Verdict switch
    {
        TraceVerdict.Sent { Outputs: [var sent] } when sent.Packet[OxmField.VlanVid] != 0 =>
            string.Create(CultureInfo.InvariantCulture, $"port {sent.Port.Value}, VLAN {(int)sent.Packet[OxmField.VlanVid] & 0xfff}"),
        TraceVerdict.Sent { Outputs: [var sent] } => string.Create(CultureInfo.InvariantCulture, $"port {sent.Port.Value}"),
        TraceVerdict.Dropped dropped => ((PipelineTable)dropped.Table).ToString(),
        _ => trace.ToString(),
    };

    private static ImmutableArray<Flow> FlowsOfNode()
    {
        var (lan, peer) = (new NetworkName("lan"), new NodeName("node-2"));
        var subnet = new NetworkSubnet(Cidr.Parse("172.16.33.0/24"), IpAddress.Parse("172.16.33.1"), [Cidr.Parse("172.16.33.2/32")], 28);
        var start = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)) with
        {
            Networks = NodeState.Initial.Networks.SetItem(lan, new NetworkEvent.NetworkJoined(
                lan, new Vni(4096), 2, [subnet], [Cidr.Parse("172.16.33.16/28")], new NetworkUplink(new InterfaceName("eth1"), new(3), 100))),
            NetworkTunnels = NodeState.Initial.NetworkTunnels.SetItem(Tunnel.Id(peer, lan), new TunnelEvent.TunnelOpened(
                peer, "uid", [IpAddress.Parse("172.30.0.2")], [Cidr.Parse("172.16.33.32/28")], lan)),
        };
        var state = start.WithPod("db", 12, [IpAddress.Parse("172.16.33.17")], lan).WithPod("free", 13, [IpAddress.Parse("172.16.33.18")], lan)
            .With(new PoliciesChanged("NetworkPolicy default/db was created",
                [PolicyStates.Rule(1, PolicyDirection.Ingress, ["known"], new PortRange(PortRange.Tcp, 80))], [],
                [new PeerSetChanged("known", [PolicyPeer.Parse("172.16.33.2/32"), PolicyPeer.Parse("172.16.33.33/32")], [])], [],
                [new PodPolicies("default", "db", lan, false, true, true, [new AppliedRule(1)])], []));
        return [.. AgentTestOptions.NewFlowPlan().Compute(state).Values.SelectMany(f => f).Select(f => f.Flow)];
    }
}
