using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tracing;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>
/// The network middle (VNI 4096, 10.1.0.0/24) between two pods of a chain: one at port 12 of this node with 10.1.0.5, and one of the peer with 10.1.0.70.
/// The chain's ends have 10.2.0.0/24 and 10.3.0.0/24. The pod at port 13 is in no chain.
/// </summary>
public sealed class TransitFlowsTests
{
    private const string Here = "in_port=12,tcp,dl_src=0a:58:00:00:00:0c,nw_ttl=9,tp_dst=80";
    private const string Other = "in_port=13,tcp,dl_src=0a:58:00:00:00:0d,nw_ttl=9,tp_dst=80";
    private const string Peer = "in_port=1,tun_id=4096,tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_ttl=9,tp_dst=80";
    private const string ToPeers = "dl_dst=0a:58:00:00:00:46";
    private const string ToHere = "dl_dst=0a:58:00:00:00:0c";

    public static TheoryData<string, string> Packets => new()
    {
        // On from one end to the other and back, whatever the virtual router knows of the destination.
        { $"{Here},{ToPeers},nw_src=10.2.0.9,nw_dst=10.3.0.9", "VNI 4096, TTL 9" },
        { $"{Peer},{ToHere},nw_src=10.3.0.9,nw_dst=10.2.0.9", "port 12, TTL 9" },
        // A pod next to the chain uses it as a next hop, with its own address alone.
        { $"{Other},{ToHere},nw_src=10.1.0.6,nw_dst=10.2.0.9", "port 12, TTL 9" },
        { $"{Other},{ToHere},nw_src=10.3.0.9,nw_dst=10.2.0.9", "SpoofGuard" },
        { $"{Other},{ToPeers},nw_src=10.2.0.9,nw_dst=10.3.0.9", "SpoofGuard" },
        // The chain's pod passes on what the chain has elsewhere, and speaks for nobody on this network.
        { $"{Here},{ToPeers},nw_src=10.4.0.9,nw_dst=10.3.0.9", "SpoofGuard" },
        { $"{Here},{ToPeers},nw_src=10.1.0.6,nw_dst=10.3.0.9", "SpoofGuard" },
        { $"{Peer},{ToHere},nw_src=10.4.0.9,nw_dst=10.2.0.9", "Classifier" },
        // Frames that are not for it go by their address, as always.
        { $"{Here},dl_dst=0a:fa:b0:00:00:01,nw_src=10.2.0.9,nw_dst=10.1.0.6", "port 13, TTL 9" },
        { $"{Here},dl_dst=0a:fa:b0:00:00:01,nw_src=10.2.0.9,nw_dst=10.3.0.9", "Forward" },
        // What a peer sends goes to pods of this node.
        { $"{Peer},{ToPeers},nw_src=10.2.0.9,nw_dst=10.3.0.9", "Forward" },
    };

    private static ImmutableArray<Flow> Flows { get; } =
        [.. AgentTestOptions.NewFlowPlan().Compute(State(outside: false)).Values.SelectMany(f => f).Select(f => f.Flow)];

    [Theory]
    [MemberData(nameof(Packets))]
    public void Only_transit_pods_may_forward_and_only_from_sources_in_their_chain(string packet, string end) =>
        Assert.Equal(end, EndOf(PacketTrace.Run(FlowTables.Of(Flows), Packet.Parse(packet), new TraceOptions { Connections = [ConnectionState.New] })));

    [SkippableFact]
    public async Task Open_vSwitch_accepts_the_flows_and_forwards_as_expected()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-chain-").FullName, TimeProvider.System, deadline.Token);
        ImmutableArray<PortSpec> ports =
            [.. new[] { 1, 12, 13 }.Select(n => new PortSpec(string.Create(CultureInfo.InvariantCulture, $"p{n}")) { OfPortRequest = n })];
        await scratch.AddBridgeAsync("br-chain", ports, Flows, deadline.Token);

        foreach (var row in Packets)
        {
            var trace = await scratch.TraceAsync("br-chain", Packet.Parse((string)row[0]), [ConnectionState.New], deadline.Token);
            Assert.True((string)row[1] == EndOf(trace), $"{row[0]} should end at {row[1]}, not at {EndOf(trace)}:\n{trace}");
        }
        // A chain that leads outside passes on packets from everywhere. Open vSwitch prints those flows just as they were sent.
        ImmutableArray<Flow> outside = [.. AgentTestOptions.NewFlowPlan().Compute(State(outside: true)).Values.SelectMany(f => f).Select(f => f.Flow)];
        await scratch.AddBridgeAsync("br-outside", [], outside, deadline.Token);
        await using var connection = await OpenFlowConnection.ConnectAsync($"unix:{scratch.Folder}/br-outside.mgmt", TimeProvider.System);
        Assert.Equal(outside.Select(f => f.ToString()).Order(StringComparer.Ordinal),
            (await connection.DumpFlowsAsync(cancellationToken: deadline.Token)).Select(f => f.ToString()).Order(StringComparer.Ordinal));
    }

    private static NodeState State(bool outside)
    {
        var (peer, middle) = (new NodeName("node-2"), new NetworkName("middle"));
        ImmutableArray<Cidr> sources = outside ? [Cidr.Parse("0.0.0.0/0")] : [Cidr.Parse("10.2.0.0/24"), Cidr.Parse("10.3.0.0/24")];
        var start = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network));
        return (start with
        {
            Networks = start.Networks.Add(middle, new NetworkEvent.NetworkJoined(middle, new Vni(4096), 2,
                [new NetworkSubnet(Cidr.Parse("10.1.0.0/24"), IpAddress.Parse("10.1.0.1"), [], 26)], [Cidr.Parse("10.1.0.0/26")], Transits:
                [
                    new TransitPod(
                        "default/sfc", "default/slb", new NodeName("node-1"), new MacAddress(0x0a_58_00_00_00_0c), IpAddress.Parse("10.1.0.5"), sources),
                    new TransitPod("default/sfc", "default/ngfw", peer, new MacAddress(0x0a_58_00_00_00_46), IpAddress.Parse("10.1.0.70"), sources),
                ])),
            NetworkTunnels = start.NetworkTunnels.Add(Tunnel.Id(peer, middle),
                new TunnelEvent.TunnelOpened(peer, "uid", [IpAddress.Parse("172.30.0.2")], [Cidr.Parse("10.1.0.64/26")], middle)),
        }).WithPod("slb", 12, [IpAddress.Parse("10.1.0.5")], middle).WithPod("other", 13, [IpAddress.Parse("10.1.0.6")], middle);
    }

    private static string EndOf(PacketTrace trace) => trace.Verdict switch
    {
        TraceVerdict.Sent { Outputs: [var sent] } => string.Create(CultureInfo.InvariantCulture,
            $"{(sent.Port.Value == 1 ? $"VNI {(uint)sent.Packet[OxmField.TunId]}" : $"port {sent.Port.Value}")}, TTL {(int)sent.Packet[OxmField.NwTtl]}"),
        TraceVerdict.Dropped dropped => ((PipelineTable)dropped.Table).ToString(),
        _ => trace.ToString(),
    };
}
