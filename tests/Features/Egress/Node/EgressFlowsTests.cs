using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Reconcile;
using Fabric.Egress;
using Fabric.Egress.Agent;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tracing;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>
/// Node 1 with pods whose egress object has its address at the peer (port 11), here (12) and nowhere (13), one that no object selects (14), and one of
/// which that is not known (15).
/// </summary>
[Trait("Feature", "egress")]
public sealed class EgressFlowsTests
{
    private const string Outside = "198.51.100.1";

    public static TheoryData<string, string> NewConnections => new()
    {
        { Pod(11, Outside), "VNI 16760839" },
        { Pod(12, Outside), "port 2 from 0a:fa:b0:e0:00:08" },
        { Pod(13, Outside), "EgressAddress" },
        { Pod(14, Outside), "port 2 from 0a:fa:b0:00:00:01" },
        { Pod(15, Outside), "Forward" },
        // Pods, Services, nodes and what is never masqueraded are not outside.
        { Pod(11, "10.244.2.5"), "VNI 7000" },
        { Pod(11, "10.244.1.12"), "port 12 from 0a:fa:b0:00:00:01" },
        { Pod(11, "10.96.0.9"), "port 2 from 0a:fa:b0:00:00:01" },
        { Pod(11, "172.30.0.1"), "port 2 from 0a:fa:b0:00:00:01" },
        { Pod(11, "172.30.0.2"), "port 2 from 0a:fa:b0:00:00:01" },
        { Pod(15, "192.0.2.9"), "port 2 from 0a:fa:b0:00:00:01" },
        // A peer's pods leave by the object whose address is here, and by no other.
        { Peer(8, "10.244.2.5", Outside), "port 2 from 0a:fa:b0:e0:00:08" },
        { Peer(7, "10.244.2.5", Outside), "EgressAddress" },
        { Peer(9, "10.244.2.5", Outside), "EgressAddress" },
        { Peer(77, "10.244.2.5", Outside), "EgressAddress" },
        // It speaks for its own pods, and this node is no way to others.
        { Peer(8, "10.244.3.5", Outside), "Classifier" },
        { Peer(8, "10.244.2.5", "10.244.2.6"), "Forward" },
        { Peer(8, "10.244.2.5", "10.244.9.9"), "Forward" },
        // What comes as an answer must be one.
        { Peer(0, Outside, "10.244.1.11"), "ConntrackState" },
        { Peer(0, "10.244.2.5", "10.244.1.11"), "ConntrackState" },
    };

    public static TheoryData<string, string> Answers => new()
    {
        { Peer(0, Outside, "10.244.1.11"), "port 11 from 0a:fa:b0:00:00:01" },
        { $"in_port=2,tcp,dl_src=0a:fa:b0:00:01:01,dl_dst=0a:fa:b0:00:00:01,nw_src={Outside},nw_dst=10.244.2.5,nw_ttl=9,tcp_flags=ack", "VNI 16760832" },
        { $"in_port=2,tcp,dl_src=0a:fa:b0:00:01:01,dl_dst=0a:fa:b0:00:00:01,nw_src={Outside},nw_dst=10.244.1.12,nw_ttl=9,tcp_flags=ack",
            "port 12 from 0a:fa:b0:00:00:01" },
    };

    private static readonly ConnectionState s_answered = new(CtStates.Est | CtStates.Rpl, 8);

    private static ImmutableArray<Flow> Flows { get; } = [.. Plan().Compute(State).Values.SelectMany(f => f).Select(f => f.Flow)];

    private static NodeState State
    {
        get
        {
            var (node, peer, change) = (new NodeName("node-1"), new NodeName("node-2"), Change([("a", 7), ("b", 8), ("c", 9), ("d", null)]));
            var state = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network, Cidr.Parse("10.96.0.0/12")));
            foreach (var (name, host) in new[] { ("a", 11), ("b", 12), ("c", 13), ("d", 14), ("e", 15) })
                state = state.WithPod(name, host, [IpAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"10.244.1.{host}"))]);
            ImmutableArray<EgressPath> ways = [Way(7, "192.0.2.7", peer), Way(8, "192.0.2.8", node), Way(9, "192.0.2.9", null)];
            return state.With(state.Egress.Apply(change with { Paths = ways })) with
            {
                Agent = new NodeEvent.AgentStarted(node, "uid", 1, "0.1.0", "boot", true),
                Tunnels = state.Tunnels.Add(peer, new TunnelEvent.TunnelOpened(peer, "uid", PipelineExample.Peer.Vteps, PipelineExample.Peer.PodCidrs)),
            };
        }
    }

    [Theory]
    [MemberData(nameof(NewConnections))]
    public void Pods_leave_the_cluster_by_their_object_or_not_at_all(string packet, string end) => Assert.Equal(end, EndOf(Run(packet, ConnectionState.New)));

    [Theory]
    [MemberData(nameof(Answers))]
    public void Answers_come_back_the_same_way(string packet, string end) => Assert.Equal(end, EndOf(Run(packet, s_answered)));

    [SkippableFact]
    public async Task Open_vSwitch_takes_the_flows_and_does_the_same()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-egress-").FullName, TimeProvider.System, deadline.Token);
        ImmutableArray<PortSpec> ports =
            [.. new[] { 1, 2, 11, 12, 13, 14, 15 }.Select(n => new PortSpec(string.Create(CultureInfo.InvariantCulture, $"p{n}")) { OfPortRequest = n })];
        await scratch.AddBridgeAsync("br-egress", ports, Flows, deadline.Token);

        foreach (var (row, state) in NewConnections.Select(r => (r, ConnectionState.New)).Concat(Answers.Select(r => (r, s_answered))))
        {
            var trace = await scratch.TraceAsync("br-egress", Packet.Parse((string)row[0]), [state], deadline.Token);
            Assert.True((string)row[1] == EndOf(trace), $"{row[0]} should end at {row[1]}, not at {EndOf(trace)}:\n{trace}");
        }
    }

    [Fact]
    public void Without_an_egress_object_there_is_not_one_flow_more()
    {
        var (plan, without) = (Plan(), State.With(EgressState.Empty));
        var expected = Plan().Compute(without);
        plan.Compute(State);

        Assert.Equal(expected.Keys, plan.Compute(without).Keys);
        Assert.DoesNotContain(expected.Values.SelectMany(f => f), f => f.Flow.Table == (byte)EgressLayout.AddressTable);
    }

    /// <summary>Whatever changed before, the flows are those of the state alone.</summary>
    [Fact]
    public void A_plan_that_has_followed_changes_equals_a_new_one()
    {
        for (var seed = 1; seed <= 50; seed++)
        {
            var (draw, plan, state) = (new Random(seed), Plan(), State);
            for (var step = 0; step < 30; step++)
            {
                state = Any(draw, state);
                var flows = plan.Compute(state).Values.SelectMany(f => f).Select(f => f.Text.Text).Order(StringComparer.Ordinal);
                var expected = Plan().Compute(state).Values.SelectMany(f => f).Select(f => f.Text.Text).Order(StringComparer.Ordinal);
                Assert.True(expected.SequenceEqual(flows), $"seed {seed}, step {step}");
            }
        }
    }

    [Fact]
    public void The_document_shows_exactly_these_flows()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
            .SkipWhile(l => l != "```egress").Skip(1).TakeWhile(l => l != "```").Where(l => !l.StartsWith('#'));
        var network = PipelineExample.Network with
        {
            ClusterCidrs = [PipelineExample.Network.ClusterCidrs[0]],
            Gateway = PipelineExample.Network.Gateway! with { PodCidrs = [PipelineExample.Network.Gateway.PodCidrs[0]] },
        };
        var peer = PipelineExample.Peer with { PodCidrs = [PipelineExample.Peer.PodCidrs[0]] };
        IEnumerable<Flow> flows =
        [
            .. EgressFlows.SharedFlows(network, [Cidr.Parse("10.96.0.0/12"), Cidr.Parse("172.30.0.1/32"), Cidr.Parse("172.30.0.2/32")], 6),
            .. EgressFlows.ForPeer(network, peer), EgressFlows.ForPod(network, PipelineExample.Pod, new EgressNumber(7), 7).First(),
            EgressFlows.ForRemoteIp(network, new EgressNumber(7), false, peer, 7), EgressFlows.ForLocalIp(network, new EgressNumber(8), false, 8),
            EgressFlows.ForRemoteIp(network, new EgressNumber(9), false, null, 9),
        ];
        Assert.Equal(string.Join('\n', flows.OrderBy(f => f.Table).Select(f => f.ToString())), string.Join('\n', documented));
    }

    private static FlowPlan Plan() => AgentTestOptions.NewFlowPlan(("no-masquerade-cidr", "192.0.2.0/24"));

    private static PacketTrace Run(string packet, ConnectionState state) =>
        PacketTrace.Run(FlowTables.Of(Flows), Packet.Parse(packet), new TraceOptions { Connections = [state] });

    private static NodeState Any(Random draw, NodeState state)
    {
        var (name, number) = ($"{(char)('a' + draw.Next(5))}", draw.Next(7, 10));
        return draw.Next(6) switch
        {
            0 => state.With(state.Egress.Apply(Change([(name, draw.Next(3) == 0 ? null : number)]))),
            1 => state.With(state.Egress.Apply(Change([]) with { RemovedPods = [$"default/{name}"] })),
            2 => state.With(state.Egress.Apply(Change([]) with { RemovedPaths = [new EgressNumber((ushort)number)] })),
            3 => state.With(
                state.Egress.Apply(Change([]) with { Paths = [Way(number, "192.0.2.7", draw.Next(3) == 0 ? null : new NodeName($"node-{draw.Next(1, 4)}"))] })),
            4 => state.WithoutPod(name),
            _ => draw.Next(2) == 0 ? state with { Tunnels = State.Tunnels.Clear() } : state with { Tunnels = State.Tunnels },
        };
    }

    private static EgressChanged Change(ImmutableArray<(string Pod, int? Number)> pods) => new("test", [], [],
        [.. pods.Select(p => new PodEgress(new PodRef("default", p.Pod, $"uid-{p.Pod}"), p.Number is { } n ? new EgressNumber((ushort)n) : null))], []);

    private static EgressPath Way(int number, string address, NodeName? node) => new(
        new EgressNumber((ushort)number), string.Create(CultureInfo.InvariantCulture, $"e{number}"), [new EgressIpAssignment(IpAddress.Parse(address), node)]);

    private static string Pod(int host, string to) => string.Create(CultureInfo.InvariantCulture,
        $"in_port={host},tcp,dl_src=0a:58:00:00:00:{host:x2},dl_dst=0a:fa:b0:00:00:01,nw_src=10.244.1.{host},nw_dst={to},nw_ttl=9,tp_dst=80,tcp_flags=syn");

    private static string Peer(int number, string from, string to) => string.Create(CultureInfo.InvariantCulture,
        $"in_port=1,tun_id={0xFFC000 + number},tun_src=172.30.0.2,tun_dst=172.30.0.1,tcp,nw_src={from},nw_dst={to},nw_ttl=9,tp_dst=80,tcp_flags={(number == 0 ? "ack" : "syn")}");

    private static string EndOf(PacketTrace trace) => trace.Verdict switch
    {
        TraceVerdict.Sent { Outputs: [var sent] } => sent.Port.Value == 1
            ? string.Create(CultureInfo.InvariantCulture, $"VNI {(uint)sent.Packet[OxmField.TunId]}")
            : string.Create(CultureInfo.InvariantCulture, $"port {sent.Port.Value} from {new MacAddress((ulong)sent.Packet[OxmField.EthSrc])}"),
        TraceVerdict.Dropped dropped => TableNames.Of(dropped.Table),
        _ => trace.ToString(),
    };
}
