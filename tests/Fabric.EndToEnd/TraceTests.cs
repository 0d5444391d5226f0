using System.Collections.Immutable;
using Fabric.History;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Unixctl;

namespace Fabric.EndToEnd;

public sealed class TraceLab() : EndToEndLab(2, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"));

/// <summary>What becomes of a packet is the same whether Open vSwitch is asked then, or the journal afterwards.</summary>
public sealed class TraceTests(TraceLab lab) : IClassFixture<TraceLab>
{
    private const int Seed = 7;

    private const int InARow = 24;

    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    private static readonly CancellationToken s_none = CancellationToken.None;

    private readonly Random _random = new(Seed);
    private readonly List<PacketDescription> _asked = [];
    private readonly List<Pod> _pods = [];

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_past_packet_goes_the_way_that_the_running_switches_said_then() => lab.TestAsync(async () =>
    {
        await NodeAdmin.WaitForTunnelsAsync(lab.First, lab.Second, s_patience);
        var questions = new RandomQuestions(_random);
        try
        {
            for (var round = 0; round < 9; round++)
            {
                _pods.Add(await lab.Nodes[round % 2].AddPodAsync(ipv6: true));
                if (round % 3 == 2)
                    await DetachAsync(questions);
                await AskAsync(questions);
            }
            // The second node leaves: its pods are not reached any more.
            var second = new NodeName(lab.Second.Lab.Name);
            lab.Second.Agent!.Kill();
            await NodeAdmin.MustOperateAsync(lab.First, $"/v1/nodes/remove?node={second}&force=true");
            await LabWait.UntilAsync(
                async () => !(await lab.First.StateAsync()).Tunnels.ContainsKey(second), "the peer is gone", s_patience);
            await AskAsync(questions);
            await lab.Second.StartAsync();
            await NodeAdmin.WaitForTunnelsAsync(lab.First, lab.Second, s_patience);
            await AskAsync(questions);
        }
        finally
        {
            _pods.ForEach(p => p.Dispose());
        }

        await using var first = await NodeHistory.OpenAsync(lab.First.JournalPath, s_none);
        await using var other = await NodeHistory.OpenAsync(lab.Second.JournalPath, s_none);
        var past = new PastNodes([first, other]);
        var changes = await past.ChangesAsync();
        var settled = _asked.Where(a => !changes.Exists(c => c.From <= a.AnsweredAt && c.Through >= a.At)).ToArray();
        Assert.True(settled.Length >= 200, $"only {settled.Length} packets were asked about while nothing changed");
        var folder = Directory.CreateTempSubdirectory("fab-t").FullName;
        await using var scratch = await ScratchSwitch.StartAsync(folder, TimeProvider.System, s_none);
        await MustAgreeAsync(settled, past, new RecordedTracer());
        await MustAgreeAsync(settled, past, new ScratchTracer(scratch));
        await CommandMustAgreeAsync(settled);
        Assert.Contains(settled, a => a.Live is { IsAnswered: true, Packet.Hops.Length: 2 });
        Assert.Contains(settled, a => a.Live.Fault is PacketOutcome.Dropped);
    });

    private async Task DetachAsync(RandomQuestions questions)
    {
        using var pod = _pods[_random.Next(_pods.Count)];
        _pods.Remove(pod);
        (await pod.DelAsync()).MustSucceed();
        questions.Gone(pod);
    }

    /// <summary>Asks both nodes' own switches.</summary>
    private async Task AskAsync(RandomQuestions questions)
    {
        await using var first = await NodeHistory.OpenAsync(lab.First.JournalPath, s_none);
        await using var second = await NodeHistory.OpenAsync(lab.Second.JournalPath, s_none);
        var nodes = await new PastNodes([first, second]).AtAsync(null);
        var tracer = lab.Nodes.Zip(nodes).Aggregate((IPacketTracer)new RecordedTracer(),
            (others, n) => new SwitchTracer(n.Second.Name, UnixctlClient.Find(n.First.Ovs.RunFolder), others));
        for (var i = 0; i < InARow; i++)
        {
            var question = questions.Next(_pods);
            var at = DateTimeOffset.UtcNow;
            var answer = await new ExchangeSimulator(tracer).SimulateAsync(nodes, question, s_none);
            _asked.Add(new PacketDescription(at, DateTimeOffset.UtcNow, question, answer));
        }
    }

    private static async Task MustAgreeAsync(IEnumerable<PacketDescription> packets, PastNodes past, IPacketTracer tracer)
    {
        foreach (var asked in packets)
        {
            var nodes = await past.AtAsync(new EventBound(null, asked.At));
            var then = await new ExchangeSimulator(tracer).SimulateAsync(nodes, asked.Question, s_none);
            var what = $"{asked.At:O} {asked.Question}\n";
            Assert.Equal(what + PacketDescription.WayOf(asked.Live), what + PacketDescription.WayOf(then));
        }
    }

    /// <summary>The same by the command, for one packet of each fate.</summary>
    private async Task CommandMustAgreeAsync(IEnumerable<PacketDescription> packets)
    {
        foreach (var asked in packets.DistinctBy(a => (a.Live.NotSentReason is null, a.Live.HasArrived, a.Live.IsAnswered)))
        {
            var question = asked.Question;
            string[] port = question.Port is { } number ? ["--port", $"{number}"] : [];
            var run = await FabricTool.RunAsync(lab.First,
            [
                "trace", question.Source.ToString(), question.Target.ToString(), "--proto", question.Protocol.ToString().ToLowerInvariant(),
                .. port, question.IsEstablished ? "--established" : "--new", "--at", $"{asked.At:O}",
                "--journal", lab.First.JournalPath, "--journal", lab.Second.JournalPath, "-o", "json",
            ]);
            var answer = run.MustEndWith(asked.Live.IsAnswered ? 0 : 1).Json;
            Assert.Equal((asked.Live.ToString(), asked.Live.HasArrived),
                (answer["verdict"]!.GetValue<string>(), answer["hasArrived"]!.GetValue<bool>()));
        }
    }

    /// <summary>The nodes at moments of the past, each state read once.</summary>
    private sealed class PastNodes(ImmutableArray<NodeHistory> histories)
    {
        private readonly Dictionary<(NodeHistory, long), PastNode> _known = [];

        public async Task<ImmutableArray<PastNode>> AtAsync(EventBound? at)
        {
            var nodes = ImmutableArray.CreateBuilder<PastNode>();
            foreach (var history in histories)
            {
                var moment = await history.FindMomentAsync(at, s_none);
                if (!_known.TryGetValue((history, moment.Ordering), out var node))
                    _known[(history, moment.Ordering)] = node = await PastNode.ReadAsync(history, moment, new FlowTexts(history), s_none);
                nodes.Add(node);
            }
            return nodes.ToImmutable();
        }

        /// <summary>The times in which a node's flows changed, to the moment when that was written down.</summary>
        public async Task<List<(DateTimeOffset From, DateTimeOffset Through)>> ChangesAsync()
        {
            // The clock of a journal counts milliseconds.
            var tick = TimeSpan.FromMilliseconds(2);
            var changes = new List<(DateTimeOffset, DateTimeOffset)>();
            foreach (var history in histories)
            {
                await foreach (var e in history.ReadEventsAsync(history.Extent.FirstOrdering, history.Extent.LastOrdering, s_none))
                {
                    if (e.Event is FlowEvent.FlowsChanged change)
                        changes.Add((change.SentAt - tick, e.Envelope.Hlc.Time + tick));
                }
            }
            return changes;
        }
    }
}
