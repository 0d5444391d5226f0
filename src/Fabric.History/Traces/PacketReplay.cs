using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Finds the events that decided whether packets arrive and are answered, in one pass over the journals.</summary>
/// <remarks>
/// The journals of all nodes are merged in HLC order, which never puts an effect before its cause. A packet is traced again only after events that can change
/// its path: those about a flow that it would match, or about its source or target. Its <see cref="IPacketTracker"/> decides which of the results to keep.
/// </remarks>
public sealed class PacketReplay : IAsyncDisposable
{
    private const int EventsBetweenReports = 256;

    private readonly ExchangeSimulator _simulator = new(new RecordedTracer());
    private readonly List<NodeTimeline> _timelines = [];
    private readonly List<HistoryGap> _gaps = [];
    private long _eventCount;

    private PacketReplay()
    {
    }

    /// <summary>Finds the changes of one packet's verdict, including those by faults that were repaired on detection.</summary>
    /// <param name="until">The last moment to include; null for the end of the journals.</param>
    /// <param name="progress">Called periodically with the time that the replay has reached.</param>
    /// <exception cref="HistoryException">One of the moments is outside a journal's range.</exception>
    public static async Task<VerdictHistory> BuildHistoryAsync(IReadOnlyList<NodeHistory> histories, PacketQuery query, EventBound since,
        CancellationToken cancellationToken, EventBound? until = null, Action<DateTimeOffset>? progress = null)
    {
        await using var replay = new PacketReplay();
        DateTimeOffset? end = null;
        foreach (var history in histories)
            end = await replay.AddJournalAsync(history, since, until, cancellationToken);
        var tracker = new VerdictTracker(query, await replay.TraceAsync(query, cancellationToken), replay.CurrentNodes());
        await replay.RunAsync([tracker], progress, cancellationToken);

        var droppedPeriods = replay._timelines.SelectMany(t => t.GapsOf(tracker.UsedJournals));
        var byNode = replay._timelines.DistinctBy(t => t.Node.Name).ToDictionary(t => t.Node.Name, t => t.History);
        var at = end ?? histories.Max(history => history.Extent.LastTime!.Value);
        var notes = await ITraceStep.CollectNotesAsync(tracker.Last, byNode, at, cancellationToken);
        return tracker.ToHistory(replay._eventCount, [.. droppedPeriods, .. replay._gaps]) with { Until = end, Notes = notes };
    }

    /// <summary>Finds every outcome of many packets. A new reason for the same verdict is a new outcome.</summary>
    /// <param name="since">The start of the replay. A journal that begins later contributes its oldest state.</param>
    /// <returns>For each packet its outcomes, oldest first.</returns>
    public static async Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> ListOutcomesAsync(IEnumerable<NodeHistory> histories,
        IEnumerable<PacketQuery> packets, DateTimeOffset since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        await using var replay = new PacketReplay();
        var end = until is null ? null : new EventBound(null, until);
        foreach (var history in histories)
        {
            var first = await history.FirstStateTimeAsync(cancellationToken);
            if (until is null || first <= until)
                await replay.AddJournalAsync(history, new EventBound(null, first > since ? first : since), end, cancellationToken);
        }
        if (replay._timelines.Count == 0)
            return [];
        var trackers = new List<OutcomeTracker>();
        foreach (var packet in packets.Distinct())
            trackers.Add(new OutcomeTracker(packet, await replay.TraceAsync(packet, cancellationToken)));
        await replay.RunAsync(trackers, progress: null, cancellationToken);

        // The reason for a drop can change without a flow change, which the replay skips. So trace the failing packets again in the final state.
        foreach (var tracker in trackers.Where(tracker => tracker.EndsInFailure))
            tracker.ReplaceLast(await replay.TraceAsync(tracker.Packet, cancellationToken));
        return trackers.ToDictionary(tracker => tracker.Packet, tracker => tracker.Outcomes);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var timeline in _timelines)
            await timeline.DisposeAsync();
    }

    /// <returns>The time of <paramref name="until"/> in this journal.</returns>
    private async Task<DateTimeOffset?> AddJournalAsync(NodeHistory history, EventBound since, EventBound? until, CancellationToken cancellationToken)
    {
        var through = until is null ? null : await history.FindMomentAsync(until, cancellationToken);
        var from = await history.FindMomentAsync(since, cancellationToken);
        _timelines.Add(await NodeTimeline.StartAsync(history, from, through, cancellationToken));
        return through?.Time;
    }

    private async Task RunAsync(IReadOnlyList<IPacketTracker> trackers, Action<DateTimeOffset>? progress, CancellationToken cancellationToken)
    {
        while (EarliestTimeline() is { } timeline)
        {
            var (e, before) = (timeline.Next!, timeline.Node);
            await timeline.ApplyAsync(cancellationToken);
            if (++_eventCount % EventsBetweenReports == 0)
                progress?.Invoke(e.Envelope.Hlc.Time);
            if (HistoryGap.FromEvent(e.Event) is { } gap)
                _gaps.Add(gap);
            foreach (var tracker in trackers)
            {
                if (MayChangeOutcome(e.Event, before, timeline, tracker.Last, tracker.Packet) || tracker.IsWaitingForFlows && e.Event is FlowEvent)
                    await RetraceAsync(tracker, timeline, e, before, cancellationToken);
            }
        }
    }

    /// <param name="before">The timeline's node before the event.</param>
    private async Task RetraceAsync(IPacketTracker tracker, NodeTimeline timeline, RecordedEvent e, PastNode before, CancellationToken cancellationToken)
    {
        var nodes = CurrentNodes();
        var nodesBefore = nodes.Replace(timeline.Node, before);
        if (tracker.TracksTransientFaults && NodeDuringFault(e, timeline.Node) is { } faulty)
            await TraceInAsync(nodes.Replace(timeline.Node, faulty), isTransient: true);
        await TraceInAsync(nodes, isTransient: false);

        async Task TraceInAsync(ImmutableArray<PastNode> nodesAfter, bool isTransient)
        {
            var after = await _simulator.SimulateAsync(nodesAfter, tracker.Packet, cancellationToken);
            tracker.Observe(new VerdictFlip(timeline.History, timeline.Node, e, tracker.Last, after, nodesBefore, nodesAfter, isTransient));
        }
    }

    private ValueTask<Exchange> TraceAsync(PacketQuery packet, CancellationToken cancellationToken) =>
        _simulator.SimulateAsync(CurrentNodes(), packet, cancellationToken);

    private ImmutableArray<PastNode> CurrentNodes() => [.. _timelines.Select(t => t.Node)];

    private NodeTimeline? EarliestTimeline() => _timelines.Where(t => t.Next is not null).MinBy(t => (t.Next!.Envelope.Hlc, t.Node.Name.Value));

    private static bool MayChangeOutcome(IEvent e, PastNode before, NodeTimeline timeline, Exchange last, PacketQuery query) => e switch
    {
        FlowEvent.FlowsChanged => timeline.ChangedFlows.Any(flow => WouldMatch(last, timeline.Node.Name, flow)),
        FlowEvent or TunnelEvent or BridgeEvent.BridgeConfigured or NetworkEvent => true,
        PortEvent => IsEndpointPort(before.State, timeline, last, query) || IsEndpointPort(timeline.Node.State, timeline, last, query),
        NodeEvent.PodCidrsAdopted or NodeEvent.PodCidrsWithdrawn => true,
        _ => ITraceStep.All.Any(step => step.IsAffectedBy(e, before, timeline.Node, last, query)),
    };

    /// <summary>Whether the last event's port is the packet's source, its target, or an endpoint of the target Service.</summary>
    private static bool IsEndpointPort(NodeState state, NodeTimeline timeline, Exchange last, PacketQuery query) =>
        timeline.LastAttachment is { } attachment && state.Ports.TryGetValue(attachment, out var port)
        && (query.Source.Matches(port) || query.Target.Matches(port)
            || last.Destination.Endpoints?.Any(endpoint => endpoint.Target.Matches(port)) == true);

    /// <summary>Whether the packet or its reply reached the flow's table and matches the flow.</summary>
    private static bool WouldMatch(Exchange exchange, NodeName node, Flow flow) =>
        exchange.EndpointExchanges.Append(exchange).SelectMany(e => new[] { e.Packet, e.Reply }).OfType<PacketPath>()
            .SelectMany(j => j.Hops).Where(hop => hop.Node.Name == node)
            .SelectMany(hop => hop.Trace.Steps).Any(step => step.Table == flow.Table && Matches(flow.Match, step.Before));

    // Ignore conj_id: it is set only after the conjunction's clauses have matched, so the packet does not have it yet.
    private static bool Matches(Match match, Packet packet) =>
        match.Fields.All(f => f.Field == OxmField.ConjId || (packet[f.Field] & f.Mask) == f.Value);

    /// <summary>The node during a fault that the event reports together with its repair; null if the event reports none.</summary>
    private static PastNode? NodeDuringFault(RecordedEvent e, PastNode node) => e.Event switch
    {
        FlowEvent.DriftFound { Repaired: true } drift => node.With(
            node.State with { Drift = new FlowDrift(e.Envelope.WallTime, drift) }, node.Flows),
        // Only a restart of Open vSwitch takes all flows away at once.
        FlowEvent.FlowsReprogrammed all when all.Count >= node.State.Flows.Programmed.Count => node.With(node.State, RecordedFlows.Empty),
        _ => null,
    };
}
