using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

/// <summary>Injects a fault among random unrelated events, and expects the replay to identify it.</summary>
public sealed class PacketReplayTests
{
    private const int Histories = 100;

    private enum Fault
    {
        PeerLostOnClientNode,
        PeerLostOnServerNode,
        TargetDetached,
        ForeignFlowOnClientNode,
        ForeignFlowOnServerNode,
    }

    [Fact]
    public async Task The_injected_fault_is_found_in_each_of_a_hundred_histories()
    {
        for (var seed = 1; seed <= TestTier.Cases(Histories); seed++)
        {
            var random = new Random(seed);
            await using var cluster = await TestCluster.MakeAsync(random);
            var fault = (Fault)(seed % 5);
            // With every third seed, the fault flaps before it persists. Every fourth adds a second fault, which must not change the verdict.
            var expected = new List<Causation>();
            for (var flap = seed % 3 == 0 ? 2 : 0; flap > 0; flap--)
            {
                expected.Add(await cluster.BreakAsync(fault));
                await cluster.AddChurnAsync(5);
                expected.Add(await cluster.RepairAsync(fault));
                await cluster.AddChurnAsync(5);
            }
            expected.Add(await cluster.BreakAsync(fault));
            await cluster.AddChurnAsync(10);
            if (seed % 4 == 0)
                await cluster.BreakAsync((Fault)((seed + 1) % 5));
            await cluster.AddChurnAsync(10);

            var verdicts = await cluster.ReplayAsync();

            Assert.True(verdicts[0].Exchange.IsAnswered, $"seed {seed}: {verdicts[0].Exchange}");
            Assert.False(verdicts[^1].Exchange.IsAnswered, $"seed {seed}: {verdicts[^1].Exchange}");
            Assert.Equal(expected, CausesOfNewVerdicts(verdicts));
        }
    }

    [Fact]
    public async Task With_two_faults_the_first_breaks_connectivity_and_the_last_repair_restores_it()
    {
        await using var cluster = await TestCluster.MakeAsync(new Random(7));
        var first = await cluster.BreakAsync(Fault.ForeignFlowOnClientNode);
        await cluster.BreakAsync(Fault.PeerLostOnServerNode);
        await cluster.RepairAsync(Fault.ForeignFlowOnClientNode);
        var last = await cluster.RepairAsync(Fault.PeerLostOnServerNode);

        var verdicts = await cluster.ReplayAsync();

        Assert.Equal([first, last], CausesOfNewVerdicts(verdicts));
        Assert.True(verdicts[^1].Exchange.IsAnswered, verdicts[^1].Exchange.ToString());
    }

    [Fact]
    public async Task A_new_reason_for_a_failure_is_a_new_outcome_but_no_new_verdict()
    {
        await using var cluster = await TestCluster.MakeAsync(new Random(9));
        await cluster.ClientNode.DriftAsync(repaired: true, TestCluster.ForeignFlow);
        var first = await cluster.BreakAsync(Fault.ForeignFlowOnServerNode);
        await cluster.AddChurnAsync(5);
        var second = await cluster.BreakAsync(Fault.ForeignFlowOnClientNode);

        var verdicts = await cluster.ReplayAsync();
        var outcomes = await cluster.ListOutcomesAsync(TestCluster.ToServer, TestCluster.ToItself, TestCluster.ToServer);

        Assert.Equal([first], CausesOfNewVerdicts(verdicts));
        Assert.Equal([first, second], outcomes[TestCluster.ToServer].Skip(1).Select(outcome => CauseOf(outcome.Flip!)));
        Assert.Null(Assert.Single(outcomes[TestCluster.ToItself]).Flip);
    }

    private static IEnumerable<Causation> CausesOfNewVerdicts(List<ReplayedOutcome> outcomes) =>
        outcomes.Select(outcome => outcome.Flip).OfType<VerdictFlip>().Where(flip => flip.Before.IsAnswered != flip.After.IsAnswered).Select(CauseOf);

    /// <summary>The injected event: the cause of a flow change, or a drift event itself, which has no recorded cause.</summary>
    private static Causation CauseOf(VerdictFlip flip) =>
        flip.Event.Envelope.Causation ?? new Causation(flip.Event.Envelope.Stream, flip.Event.Envelope.SequenceNr);

    /// <summary>A cluster of three nodes, with a client and a server on different nodes, and unrelated churn.</summary>
    private sealed class TestCluster(Random random, WrittenNode[] nodes) : IAsyncDisposable
    {
        public const string ForeignFlow = "table=110, priority=999,ip,nw_dst=10.244.2.0/24 actions=drop";

        private const string Client = "default/client";
        private const string Server = "default/server";

        private readonly List<(WrittenNode Node, string Pod)> _others = [];
        private int _pods;

        public static PacketQuery ToServer { get; } = new(new PacketEndpoint(Client, null), new PacketEndpoint(Server, null), PacketProtocol.Tcp, 80, false);

        public static PacketQuery ToItself { get; } = ToServer with { Target = ToServer.Source };

        public WrittenNode ClientNode => nodes[0];

        private WrittenNode ServerNode => nodes[1];

        private WrittenNode OtherNode => nodes[2];

        public static async Task<TestCluster> MakeAsync(Random random)
        {
            var clock = new WrittenClock();
            var nodes = new[] { await WrittenNode.MakeAsync(1, clock), await WrittenNode.MakeAsync(2, clock), await WrittenNode.MakeAsync(3, clock) };
            foreach (var node in nodes)
            {
                foreach (var peer in nodes.Where(n => n != node))
                    await node.OpenTunnelAsync(peer);
            }
            await nodes[0].AttachAsync(Client);
            await nodes[1].AttachAsync(Server);
            var cluster = new TestCluster(random, nodes);
            cluster._began = clock.Now;
            await cluster.AddChurnAsync(10);
            return cluster;
        }

        private DateTimeOffset _began;

        /// <summary>Adds pod and tunnel events that don't affect the client or the server.</summary>
        public async Task AddChurnAsync(int count)
        {
            for (; count > 0; count--)
            {
                var node = nodes[random.Next(nodes.Length)];
                switch (random.Next(4))
                {
                    case 0 or 1:
                        _others.Add((node, $"other/p{++_pods}"));
                        await node.AttachAsync(_others[^1].Pod);
                        break;
                    case 2 when _others.Count > 0:
                        var gone = _others[random.Next(_others.Count)];
                        _others.Remove(gone);
                        await gone.Node.DetachAsync(gone.Pod);
                        break;
                    default:
                        var one = random.Next(2) == 0 ? ClientNode : ServerNode;
                        await one.CloseTunnelAsync(OtherNode);
                        await one.OpenTunnelAsync(OtherNode);
                        break;
                }
            }
        }

        public Task<Causation> BreakAsync(Fault fault) => fault switch
        {
            Fault.PeerLostOnClientNode => ClientNode.CloseTunnelAsync(ServerNode),
            Fault.PeerLostOnServerNode => ServerNode.CloseTunnelAsync(ClientNode),
            Fault.TargetDetached => ServerNode.DetachAsync(Server),
            Fault.ForeignFlowOnClientNode => ClientNode.DriftAsync(repaired: false, ForeignFlow),
            _ => ServerNode.DriftAsync(repaired: false, "table=0, priority=999,in_port=1 actions=drop"),
        };

        public Task<Causation> RepairAsync(Fault fault) => fault switch
        {
            Fault.PeerLostOnClientNode => ClientNode.OpenTunnelAsync(ServerNode),
            Fault.PeerLostOnServerNode => ServerNode.OpenTunnelAsync(ClientNode),
            Fault.TargetDetached => ServerNode.AttachAsync(Server),
            Fault.ForeignFlowOnClientNode => ClientNode.DriftAsync(repaired: false),
            _ => ServerNode.DriftAsync(repaired: false),
        };

        public async Task<List<ReplayedOutcome>> ReplayAsync() => (await ListOutcomesAsync(ToServer))[ToServer];

        public Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> ListOutcomesAsync(params PacketQuery[] packets) =>
            ReadAsync(histories => PacketReplay.ListOutcomesAsync(histories, packets, _began, null, default));

        private async Task<T> ReadAsync<T>(Func<List<NodeHistory>, Task<T>> read)
        {
            var histories = new List<NodeHistory>();
            foreach (var node in nodes)
                histories.Add(await NodeHistory.OpenAsync(node.Path, default));
            try
            {
                return await read(histories);
            }
            finally
            {
                foreach (var history in histories)
                    await history.DisposeAsync();
            }
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var node in nodes)
                await node.DisposeAsync();
        }
    }
}
