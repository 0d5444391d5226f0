using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Agent;
using Fabric.Policy;
using Fabric.TestSetup;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Bench;

/// <summary>
/// A pod's label changes, and with it who may reach a pod of this node: from the pod as the watch gives it, over the journal, until a real Open vSwitch
/// has confirmed the flows.
/// </summary>
internal static class PolicyChangeBenchmark
{
    private static readonly TimeSpan AskWithin = TimeSpan.FromSeconds(60);

    public static async Task RunAsync(Results results, PolicyNode node, int rounds)
    {
        using var ovs = ScratchOvs.Start(datapath: LabDatapath.Userspace);
        var folder = Directory.CreateTempSubdirectory("fab-t-policies-").FullName;
        try
        {
            await using var journal = SqliteNodeJournal.Open(Path.Combine(folder, "journal.db"));
            await using var loop = new EventLoop("bench", e => Results.Progress(e.ToString()));
            var samples = new Samples();
            await loop.RunAsync(() => MeasureAsync(ovs, journal, node, rounds, samples));
            results.Add(new ResultRow("  one pod's label changes: until the flows are in place", "ms",
                samples.Median.TotalMilliseconds, samples.P99.TotalMilliseconds, null, "", null));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static async Task MeasureAsync(ScratchOvs ovs, SqliteNodeJournal journal, PolicyNode node, int rounds, Samples samples)
    {
        using var stop = new CancellationTokenSource();
        var clock = new HlcClock(TimeProvider.System, default);
        var reports = new AgentTelemetry(NullLoggerFactory.Instance, new JournalHealth(), metrics: null);
        await using var bridge = new OvsSwitch(ovs.Endpoint, ovs.RunFolder, TimeProvider.System, new CallbackLogger(Results.Progress));
        using var host = new EntityHost(
            new HostOptions { Writer = "bench", Incarnation = 1 }, NodeEvents.Catalog, clock, TimeProvider.System, reports);
        host.Register(new Fabric.Entities.Bridge(), journal);
        host.Register(new FlowRecorder(), journal);
        host.Register(new ClusterObserver(), journal);
        await host.AskAsync(Fabric.Entities.Bridge.Id("br-fabric"), new Fabric.Entities.Bridge.Command.Configure(PolicyNode.Configuration()), Context());
        // The pods are in a snapshot, as after a restart: their interfaces don't exist, but their flows do.
        await journal.SaveSnapshotAsync(NodeStateSnapshot.Of(node.State with { Ordering = journal.LastOrdering, Hlc = clock.Next().Hlc }), default);
        var fold = new NodeProjection(journal, NodeEvents.Catalog, clock, AgentFeature.AllCauses);
        await fold.LoadAsync(default);
        var reconciler = new Reconciler(bridge, fold, AgentTestOptions.NewFlowPlan(), host, new WorkQueues(TimeProvider.System), reports);
        var (flows, recorded) = (fold.State.Flows, new TaskCompletionSource());
        fold.Changed += () =>
        {
            reconciler.Wake();
            if (!ReferenceEquals(fold.State.Flows, flows))
                recorded.TrySetResult();
        };
        var running = Task.WhenAll(fold.RunAsync(stop.Token), reconciler.RunAsync(stop.Token));
        await reconciler.AuditAsync(default);
        await fold.WhenAppliedAsync(journal.LastOrdering, default);
        for (var round = -20; round < rounds; round++)
        {
            var (began, before) = (TimeProvider.System.GetUtcNow(), journal.LastOrdering);
            node.Peers.SetPod(MadeUpPolicies.Relabelled((round + 20) / 2, isMember: round % 2 != 0));
            node.State = fold.State;
            await ObserveAsync(host, node.Settle(), fold.State.Policies.SequenceNr + 1);
            DateTimeOffset? confirmed = null;
            while (confirmed is null)
            {
                await recorded.Task.WaitAsync(AskWithin);
                (flows, recorded) = (fold.State.Flows, new TaskCompletionSource());
                confirmed = await FindConfirmationAsync(journal, before, began);
            }
            if (round >= 0)
                samples.Add(confirmed.Value - began);
        }
        await stop.CancelAsync();
        try
        {
            await running;
        }
        catch (OperationCanceledException)
        {
            // That is how they end.
        }
    }

    private static async Task ObserveAsync(EntityHost host, PoliciesChanged change, long sequenceNr)
    {
        if (change.IsEmpty)
            throw new InvalidOperationException("the pod's label concerns nobody here");
        var stream = PoliciesChanged.Stream(PolicyNode.Name);
        await host.AskAsync(ClusterObserver.Id(stream), new ClusterObserver.Observe(change with
        {
            Source = stream, SequenceNr = sequenceNr,
        }), Context());
    }

    /// <summary>Flows are journalled after they are in place, so the event of an earlier change may come during this one.</summary>
    private static async Task<DateTimeOffset?> FindConfirmationAsync(SqliteNodeJournal journal, long fromOrdering, DateTimeOffset sentSince)
    {
        await foreach (var e in journal.ReadAllAsync(fromOrdering, default))
        {
            if (NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded) && decoded is FlowEvent.FlowsChanged changed
                && changed.SentAt >= sentSince)
                return changed.ConfirmedAt;
        }
        return null;
    }

    private static AskContext Context() => new(CorrelationId.None, AskWithin);
}
