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

/// <summary>
/// A node with a pod in each of the routed networks left (VNI 4096, port 12) and right (4097, port 13), and one in the isolated network alone (port 14).
/// The peer has pods in left and in the routed network far (4098). A policy lets one pod of left and one of far reach TCP port 80 of the pod in right.
/// </summary>
[Trait("Feature", "virtual-networks")]
public sealed class RouterFlowsTests
{
    public static TheoryData<string, string> Packets => new()
    {
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "port 13, TTL 8" },
        { "in_port=13,tcp,dl_src=0a:58:00:00:00:0d,dl_dst=0a:fa:b0:00:00:01,nw_src=10.2.0.5,nw_dst=10.1.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "port 12, TTL 8" },
        // The sender's network is on the wire, and the peer takes the hop.
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.1.0.70,nw_ttl=9,tp_dst=80,tcp_flags=syn", "VNI 4096, TTL 9" },
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.3.0.70,nw_ttl=9,tp_dst=80,tcp_flags=syn", "VNI 4096, TTL 9" },
        { "in_port=13,tcp,dl_src=0a:58:00:00:00:0d,dl_dst=0a:fa:b0:00:00:01,nw_src=10.2.0.5,nw_dst=10.1.0.70,nw_ttl=9,tp_dst=80,tcp_flags=syn", "VNI 4097, TTL 9" },
        { "in_port=1,tun_id=4098,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.3.0.70,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "port 13, TTL 8" },
        { "in_port=1,tun_id=4096,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.1.0.70,nw_dst=10.1.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "port 12, TTL 9" },
        // A peer speaks for its own pods, and this node is no way to others.
        { "in_port=1,tun_id=4098,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.1.0.70,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "Classifier" },
        { "in_port=1,tun_id=4098,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.3.0.70,nw_dst=10.1.0.70,nw_ttl=9,tp_dst=80,tcp_flags=syn", "Forward" },
        { "in_port=1,tun_id=4096,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.1.0.70,nw_dst=10.3.0.70,nw_ttl=9,tp_dst=80,tcp_flags=syn", "Forward" },
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=81,tcp_flags=syn", "IngressDefault" },
        { "in_port=1,tun_id=4098,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src=10.3.0.71,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "IngressDefault" },
        // The isolated network stays so.
        { "in_port=14,tcp,dl_src=0a:58:00:00:00:0e,dl_dst=0a:fa:b0:00:00:01,nw_src=10.4.0.5,nw_dst=10.2.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "Forward" },
        { "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.4.0.5,nw_ttl=9,tp_dst=80,tcp_flags=syn", "Forward" },
        // The router answers for its own address, and nobody answers for an unused one.
        { "in_port=12,icmp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.1.0.1,nw_ttl=9,icmp_type=8", "port 12, TTL 9" },
        { "in_port=14,icmp,dl_src=0a:58:00:00:00:0e,dl_dst=0a:fa:b0:00:00:01,nw_src=10.4.0.5,nw_dst=10.4.0.1,nw_ttl=9,icmp_type=8", "Forward" },
        { "in_port=12,icmp,dl_src=0a:58:00:00:00:0c,dl_dst=0a:fa:b0:00:00:01,nw_src=10.1.0.5,nw_dst=10.1.0.9,nw_ttl=9,icmp_type=8", "Forward" },
    };

    private static ImmutableArray<Flow> Flows { get; } = [.. AgentTestOptions.NewFlowPlan().Compute(State).Values.SelectMany(f => f).Select(f => f.Flow)];

    private static NodeState State
    {
        get
        {
            var (peer, left, right, alone, far) =
                (new NodeName("node-2"), new NetworkName("left"), new NetworkName("right"), new NetworkName("alone"), new NetworkName("far"));
            var start = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network));
            return (start with
            {
                Networks = start.Networks.Add(left, Joined(left, 4096, 2, "10.1.0.0/24")).Add(right, Joined(right, 4097, 2, "10.2.0.0/24"))
                    .Add(alone, Joined(alone, 4099, 3, "10.4.0.0/24") with { IsRouted = false }),
                NetworkTunnels = start.NetworkTunnels.Add(Tunnel.Id(peer, left), Opened(left, 4096, "10.1.0.64/26"))
                    .Add(Tunnel.Id(peer, far), Opened(far, 4098, "10.3.0.64/26")),
            }).WithPod("left", 12, [IpAddress.Parse("10.1.0.5")], left).WithPod("right", 13, [IpAddress.Parse("10.2.0.5")], right)
                .WithPod("alone", 14, [IpAddress.Parse("10.4.0.5")], alone)
                .With(new PoliciesChanged("MultiNetworkPolicy default/right was created",
                    [PolicyStates.Rule(1, PolicyDirection.Ingress, ["known"], new PortRange(PortRange.Tcp, 80))], [],
                    [new PeerSetChanged("known", [PolicyPeer.Parse("10.1.0.5/32"), PolicyPeer.Parse("10.3.0.70/32")], [])], [],
                    [new PodPolicies("default", "right", right, false, true, false, [new AppliedRule(1)])], []));

            NetworkEvent.NetworkJoined Joined(NetworkName name, uint vni, int zone, string cidr) => new(
                name, new Vni(vni), zone, [new NetworkSubnet(Cidr.Parse(cidr), Cidr.Parse(cidr).At(1), [], 26)], [Cidr.Parse(cidr)], IsRouted: true);

            TunnelEvent.TunnelOpened Opened(NetworkName name, uint vni, string cidr) =>
                new(peer, "uid", [IpAddress.Parse("172.30.0.2")], [Cidr.Parse(cidr)], name, RoutedVni: new Vni(vni));
        }
    }

    [Fact]
    public void The_document_shows_exactly_these_flows()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
            .SkipWhile(l => l != "```router").Skip(1).TakeWhile(l => l != "```").Where(l => !l.StartsWith('#'));
        var network = PipelineExample.Network with
        {
            Vni = new Vni(4096), ConntrackZone = 2, Gateway = null, OwnerId = 31, ClusterCidrs = [Cidr.Parse("10.1.0.0/24")],
            IsRouted = true, RouterAddresses = [IpAddress.Parse("10.1.0.1")],
        };
        var pod = PipelineExample.Pod with
        {
            Port = new(12), Mac = MacAddress.Parse("0a:58:0a:f4:01:0c"), OwnerId = 33, Addresses = [IpAddress.Parse("10.1.0.5")],
        };
        var peer = PipelineExample.Peer with { OwnerId = 32, PodCidrs = [Cidr.Parse("10.1.0.64/26")] };
        ImmutableArray<Flow> flows =
        [
            .. RouterFlows.For(network), .. PodFlows.For(network, pod).Where(f => f.Table == (byte)PipelineTable.Forward),
            .. PeerFlows.For(network, peer).Where(f => f.Table == (byte)PipelineTable.Forward),
        ];

        Assert.Equal(string.Join('\n', flows.Select(f => f.ToString())), string.Join('\n', documented));
    }

    [Theory]
    [MemberData(nameof(Packets))]
    public void Packets_go_to_pods_of_all_routed_networks_and_of_no_other(string packet, string end) =>
        Assert.Equal(end, EndOf(PacketTrace.Run(FlowTables.Of(Flows), Packet.Parse(packet), new TraceOptions { Connections = [ConnectionState.New] })));

    [SkippableFact]
    public async Task Open_vSwitch_accepts_the_flows_and_forwards_as_expected()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-router-").FullName, TimeProvider.System, deadline.Token);
        ImmutableArray<PortSpec> ports =
            [.. new[] { 1, 12, 13, 14 }.Select(n => new PortSpec(string.Create(CultureInfo.InvariantCulture, $"p{n}")) { OfPortRequest = n })];
        await scratch.AddBridgeAsync("br-router", ports, Flows, deadline.Token);

        foreach (var row in Packets)
        {
            var trace = await scratch.TraceAsync("br-router", Packet.Parse((string)row[0]), [ConnectionState.New], deadline.Token);
            Assert.True((string)row[1] == EndOf(trace), $"{row[0]} should end at {row[1]}, not at {EndOf(trace)}:\n{trace}");
        }
    }

    [Fact]
    public void Flows_of_a_remote_routed_network_are_removed_when_the_node_leaves_its_last_routed_network()
    {
        var (plan, far) = (AgentTestOptions.NewFlowPlan(), Tunnel.Id(new NodeName("node-2"), new NetworkName("far")));
        Assert.Contains(far, plan.Compute(State).Keys);

        var without = plan.Compute(State with { Networks = State.Networks.Remove(new NetworkName("left")).Remove(new NetworkName("right")) });

        Assert.DoesNotContain(far, without.Keys);
        Assert.Contains(far, plan.Compute(State).Keys);
    }

    private static string EndOf(PacketTrace trace) => trace.Verdict switch
    {
        TraceVerdict.Sent { Outputs: [var sent] } => string.Create(CultureInfo.InvariantCulture,
            $"{(sent.Port.Value == 1 ? $"VNI {(uint)sent.Packet[OxmField.TunId]}" : $"port {sent.Port.Value}")}, TTL {(int)sent.Packet[OxmField.NwTtl]}"),
        TraceVerdict.Dropped dropped => ((PipelineTable)dropped.Table).ToString(),
        _ => trace.ToString(),
    };
}
