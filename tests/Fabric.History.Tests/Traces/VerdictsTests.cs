using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

/// <summary>Injects a fault among random unrelated events, and expects the replay to identify it.</summary>
public sealed class VerdictsTests
{
    private const int Histories = 100;

    private enum Fault
    {
        PeerLostHere,
        PeerLostThere,
        TargetDetached,
        ForeignFlowHere,
        ForeignFlowThere,
    }

    [Fact]
    public async Task The_planted_cause_is_found_in_each_of_a_hundred_histories()
    {
        for (var seed = 1; seed <= TestTier.Cases(Histories); seed++)
        {
            var random = new Random(seed);
            await using var world = await World.MakeAsync(random);
            var fault = (Fault)(seed % 5);
            // With every third seed, the fault flaps before it persists. Every fourth adds a second fault, which must not change the verdict.
            var expected = new List<Causation>();
            for (var flap = seed % 3 == 0 ? 2 : 0; flap > 0; flap--)
            {
                expected.Add(await world.BreakAsync(fault));
                await world.LiveAsync(5);
                expected.Add(await world.MendAsync(fault));
                await world.LiveAsync(5);
            }
            expected.Add(await world.BreakAsync(fault));
            await world.LiveAsync(10);
            if (seed % 4 == 0)
                await world.BreakAsync((Fault)((seed + 1) % 5));
            await world.LiveAsync(10);

            var story = await world.StoryAsync();

            Assert.True(story.First.IsAnswered, $"seed {seed}: {story.First}");
            Assert.False(story.Last.IsAnswered, $"seed {seed}: {story.Last}");
            Assert.Equal(expected, story.Flips.Select(CauseOf));
            Assert.Same(story.Flips[^1], story.Decisive);
        }
    }

    [Fact]
    public async Task With_two_faults_the_first_breaks_connectivity_and_the_last_repair_restores_it()
    {
        await using var world = await World.MakeAsync(new Random(7));
        var first = await world.BreakAsync(Fault.ForeignFlowHere);
        await world.BreakAsync(Fault.PeerLostThere);
        await world.MendAsync(Fault.ForeignFlowHere);
        var last = await world.MendAsync(Fault.PeerLostThere);

        var story = await world.StoryAsync();

        Assert.Equal([first, last], story.Flips.Select(CauseOf));
        Assert.True(story.Last.IsAnswered, story.Last.ToString());
    }

    [Fact]
    public async Task A_fault_that_was_repaired_on_detection_is_reported_as_transient()
    {
        await using var world = await World.MakeAsync(new Random(8));
        var found = await world.Here.DriftAsync(repaired: true, World.ForeignFlow);

        var story = await world.StoryAsync();

        var flip = Assert.Single(story.Flips);
        Assert.Equal((found, true, false), (CauseOf(flip), flip.WasBrief, flip.IsForBetter));
        Assert.Null(story.Decisive);
        Assert.True(story.Last.IsAnswered, story.Last.ToString());
    }

    /// <summary>The injected event: the cause of a flow change, or a drift event itself, which has no recorded cause.</summary>
    private static Causation CauseOf(VerdictFlip flip) =>
        flip.Event.Envelope.Causation ?? new Causation(flip.Event.Envelope.Stream, flip.Event.Envelope.SequenceNr);

    /// <summary>A cluster of three nodes, with a client and a server on different nodes, and unrelated churn.</summary>
    private sealed class World(Random random, WrittenNode[] nodes) : IAsyncDisposable
    {
        public const string ForeignFlow = "table=110, priority=999,ip,nw_dst=10.244.2.0/24 actions=drop";

        private const string Client = "default/client";
        private const string Server = "default/server";

        private readonly List<(WrittenNode Node, string Pod)> _others = [];
        private int _pods;

        public WrittenNode Here => nodes[0];

        private WrittenNode There => nodes[1];

        private WrittenNode Elsewhere => nodes[2];

        public static async Task<World> MakeAsync(Random random)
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
            var world = new World(random, nodes);
            world._began = clock.Now;
            await world.LiveAsync(10);
            return world;
        }

        private DateTimeOffset _began;

        /// <summary>Adds pod and tunnel events that don't affect the client or the server.</summary>
        public async Task LiveAsync(int count)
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
                        var one = random.Next(2) == 0 ? Here : There;
                        await one.CloseTunnelAsync(Elsewhere);
                        await one.OpenTunnelAsync(Elsewhere);
                        break;
                }
            }
        }

        public Task<Causation> BreakAsync(Fault fault) => fault switch
        {
            Fault.PeerLostHere => Here.CloseTunnelAsync(There),
            Fault.PeerLostThere => There.CloseTunnelAsync(Here),
            Fault.TargetDetached => There.DetachAsync(Server),
            Fault.ForeignFlowHere => Here.DriftAsync(repaired: false, ForeignFlow),
            _ => There.DriftAsync(repaired: false, "table=0, priority=999,in_port=1 actions=drop"),
        };

        public Task<Causation> MendAsync(Fault fault) => fault switch
        {
            Fault.PeerLostHere => Here.OpenTunnelAsync(There),
            Fault.PeerLostThere => There.OpenTunnelAsync(Here),
            Fault.TargetDetached => There.AttachAsync(Server),
            Fault.ForeignFlowHere => Here.DriftAsync(repaired: false),
            _ => There.DriftAsync(repaired: false),
        };

        public async Task<VerdictHistory> StoryAsync()
        {
            var histories = new List<NodeHistory>();
            foreach (var node in nodes)
                histories.Add(await NodeHistory.OpenAsync(node.Path, default));
            try
            {
                var question = new PacketQuery(new PacketEnd(Client, null), new PacketEnd(Server, null), PacketProtocol.Tcp, 80, false);
                return await Verdicts.SinceAsync(histories, question, new EventBound(null, _began), default);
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
