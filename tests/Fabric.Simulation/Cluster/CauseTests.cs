using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Simulation;

/// <summary>What the journal says of why: pods come and go, a peer joins and leaves, and an agent dies in the middle of it.</summary>
public sealed class CauseTests
{
    private static readonly TimeSpan Within = TimeSpan.FromMinutes(4);

    private static readonly AttachmentId[] Pods = [.. Enumerable.Range(0, 4).Select(i => AttachmentId.Parse($"pod{i}/eth0"))];

    [Fact]
    public void Events_of_flows_ports_and_tunnels_name_what_led_to_them() =>
        Seeds.Run($"{nameof(CauseTests)}.{nameof(Events_of_flows_ports_and_tunnels_name_what_led_to_them)}", 10, run =>
        {
            var cluster = Join(run);
            var machine = cluster.Machines[0];
            // A detachment that the next agent finishes.
            _ = run.Loop.Run(() => cluster.Runtimes[0].DelAsync(Pods[0]));
            run.Loop.RunFor(run.Random.UpTo(TimeSpan.FromMilliseconds(20)));
            machine.CrashAgent(TimeSpan.FromSeconds(1));
            Finish(run, Pods.Select(pod => InsistAsync(run, () => cluster.Runtimes[0].DelAsync(pod))), "pods are detached");
            var gone = cluster.Machines[^1];
            gone.PowerOff();
            gone.IsDecommissioned = true;
            Finish(run, new ClusterOperator(run, cluster).SettleAsync(), "a machine is removed");
            run.Check(run.Loop.RunUntil(() => cluster.Present.All(m => PeersOf(m) == 1), Within), "its peers know it");
            run.Loop.RunFor(TimeSpan.FromSeconds(2));
            foreach (var present in cluster.Present)
                CheckCauses(run, present);
        });

    [Fact]
    public async Task Each_flow_leads_back_to_what_was_asked_for()
    {
        MemoryJournal? disk = null;
        Seeds.Run($"{nameof(CauseTests)}.{nameof(Each_flow_leads_back_to_what_was_asked_for)}", 1, run => disk = Join(run).Machines[0].Disk);
        await using var file = await JournalCopy.MakeAsync(disk!);
        await using var history = await NodeHistory.OpenAsync(file.Path, CancellationToken.None);
        var state = (await history.StateAtAsync((EventBound?)null, CancellationToken.None)).State;
        var causes = new CauseFinder(history);
        var origins = new SortedDictionary<string, string>(StringComparer.Ordinal);

        foreach (var text in (await history.Journal.ReadTextsAsync(state.Flows.Programmed, CancellationToken.None)).Values)
        {
            var cause = await causes.ExplainFlowAsync(text, Flow.Parse(text).Cookie, state, CancellationToken.None);

            Assert.Null(cause.Chain.Missing);
            Assert.Equal("flow", cause.Chain.Links[0].Entity.Kind);
            origins[cause.OwnerName] = $"{cause.Chain.Origin!.Entity.Kind}: {cause.Chain.Origin.Text}";
        }

        Assert.Equal(
            ["attachment pod0/eth0", "attachment pod1/eth0", "attachment pod2/eth0", "attachment pod3/eth0", "peer node-01", "peer node-02",
                "the bridge itself"],
            origins.Keys);
        Assert.All(Pods, pod => Assert.StartsWith("port: attachment requested", origins[$"attachment {pod}"], StringComparison.Ordinal));
        Assert.StartsWith("membership: node node-01 is", origins["peer node-01"], StringComparison.Ordinal);
        Assert.StartsWith("membership: node node-00 is", origins["the bridge itself"], StringComparison.Ordinal);
    }

    private static SimulatedCluster Join(SimulationRun run)
    {
        var cluster = new SimulatedCluster(run, 3, 0, ClusterShape.Draw(run, 3) with { NewStreams = ClusterStreamSettings.Default });
        run.Check(run.Loop.RunUntil(() => cluster.Machines.All(m => PeersOf(m) == 2), Within), "all nodes are in the mesh");
        // Together, so that one bundle is for several of them.
        Finish(run, Pods.Select(pod => InsistAsync(run, () => cluster.Runtimes[0].AddAsync(pod))), "pods are attached");
        run.Loop.RunFor(TimeSpan.FromSeconds(2));
        return cluster;
    }

    private static int PeersOf(SimulatedMachine machine) => machine.Agent.Core?.Fold.State.Tunnels.Count ?? 0;

    private static void CheckCauses(SimulationRun run, SimulatedMachine machine)
    {
        var known = new HashSet<Causation>();
        foreach (var e in EventsOf(machine.Disk))
        {
            if (e.Event is PortEvent or TunnelEvent or FlowEvent.FlowsChanged or FlowEvent.FlowsReprogrammed)
            {
                var isRequest = e.Event is PortEvent.AttachmentRequested or PortEvent.DetachRequested && e.Correlation != CorrelationId.None;
                run.Check(isRequest || e.Causation is not null, $"{e.Stream} #{e.SequenceNr} ({e.Event!.Describe()}) names its cause");
                run.Check(e.Causation is null || known.Contains(e.Causation), $"{e.Causation}, the cause of {e.Stream} #{e.SequenceNr}, is known");
            }
            known.Add(e.Event is ClusterEventObserved copy ? new Causation(copy.Source, copy.SequenceNr) : new Causation(e.Stream, e.SequenceNr));
        }
    }

    private static List<EventEnvelope> EventsOf(MemoryJournal disk)
    {
        // Everything in memory completes at once.
        var events = JournalCopy.ReadAsync(disk);
        return events.Result;
    }

    private static void Finish(SimulationRun run, IEnumerable<Task> work, string promise)
    {
        var ended = work.Select(w => run.Loop.Run(() => w)).ToArray();
        run.Check(run.Loop.RunUntil(() => ended.All(t => t.IsCompleted), Within), promise);
    }

    private static Task InsistAsync(SimulationRun run, Func<Task<bool>> ask) => run.Loop.Run(async () =>
    {
        while (!await ask())
            await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
    });
}
