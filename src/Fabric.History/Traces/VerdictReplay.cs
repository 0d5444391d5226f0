using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Finds the events that decided whether a packet arrives and is answered.</summary>
/// <remarks>
/// The journals of all nodes are merged in HLC order, which never puts an effect before its cause. The packet is traced again only after events that can change
/// its path: those about a flow that it would match, or about its source or target.
/// </remarks>
public static class VerdictReplay
{
    private const int EventsBetweenReports = 256;

    private static readonly TimeSpan s_policySettleTime = TimeSpan.FromSeconds(2);

    /// <param name="until">The last moment to include; null for the end of the journals.</param>
    /// <param name="progress">Called periodically with the time that the replay has reached.</param>
    /// <exception cref="HistoryException">One of the moments is outside a journal's range.</exception>
    public static async Task<VerdictHistory> BuildHistoryAsync(IReadOnlyList<NodeHistory> histories, PacketQuery query, EventBound since,
        CancellationToken cancellationToken, EventBound? until = null, Action<DateTimeOffset>? progress = null)
    {
        var timelines = new List<NodeTimeline>();
        try
        {
            DateTimeOffset? end = null;
            foreach (var history in histories)
            {
                var last = until is null ? null : await history.FindMomentAsync(until, cancellationToken);
                end = last?.Time;
                timelines.Add(await NodeTimeline.StartAsync(history, await history.FindMomentAsync(since, cancellationToken), last, cancellationToken));
            }
            var result = await ReplayAsync(timelines, query, progress, cancellationToken);
            var byNode = timelines.DistinctBy(t => t.Node.Name).ToDictionary(t => t.Node.Name, t => t.History);
            var at = end ?? histories.Max(history => history.Extent.LastTime!.Value);
            return result with { Until = end, Notes = await ITraceStep.CollectNotesAsync(result.Last, byNode, at, cancellationToken) };
        }
        finally
        {
            foreach (var timeline in timelines)
                await timeline.DisposeAsync();
        }
    }

    private static async Task<VerdictHistory> ReplayAsync(
        List<NodeTimeline> timelines, PacketQuery query, Action<DateTimeOffset>? progress, CancellationToken cancellationToken)
    {
        var simulator = new ExchangeSimulator(new RecordedTracer());
        var flips = ImmutableArray.CreateBuilder<VerdictFlip>();
        var gaps = ImmutableArray.CreateBuilder<HistoryGap>();
        var nodes = NodesOf(timelines);
        var began = nodes.Max(n => n.State.Hlc.Time);
        var first = await simulator.SimulateAsync(nodes, query, cancellationToken);
        var (last, events) = (first, 0L);
        // Whether the last recorded verdict is that the source or target does not exist.
        var isAbsent = IsAbsent(first, nodes);
        var (lastSince, beginsAt, hasNoInitialVerdict) = (began, (DateTimeOffset?)null, false);
        HashSet<FeatureJournal?> usedJournals = [first.Destination.Journal];
        while (Earliest(timelines) is { } timeline)
        {
            var (e, before) = (timeline.Next!, timeline.Node);
            await timeline.ApplyAsync(cancellationToken);
            if (++events % EventsBetweenReports == 0)
                progress?.Invoke(e.Envelope.Hlc.Time);
            if (HistoryGap.FromEvent(e.Event) is { } gap)
                gaps.Add(gap);
            if (!MayChangeVerdict(e.Event, before, timeline, last, query) && !(isAbsent && last.HasSourceAndTarget && e.Event is FlowEvent))
                continue;
            var after = NodesOf(timelines);
            if (NodeDuringFault(e, timeline.Node) is { } faulty)
            {
                var faultyNodes = after.Replace(timeline.Node, faulty);
                if (await simulator.SimulateAsync(faultyNodes, query, cancellationToken) is var duringFault && duringFault.IsAnswered != last.IsAnswered)
                    flips.Add(new VerdictFlip(timeline.History, timeline.Node, e, last, duringFault, nodes, faultyNodes, WasTransient: true));
            }
            var current = await simulator.SimulateAsync(after, query, cancellationToken);
            var appears = isAbsent && !IsAbsent(current, after);
            // A new pod's first denial is the initial verdict. Its reason may still change briefly, until the pod's policies are known.
            if (flips.Count == 0 && !current.IsAnswered && (appears || !last.IsAnswered && e.Envelope.Hlc.Time - beginsAt < s_policySettleTime))
            {
                (first, beginsAt, isAbsent) = (current, beginsAt ?? e.Envelope.Hlc.Time, false);
            }
            else if (appears || current.IsAnswered != last.IsAnswered)
            {
                hasNoInitialVerdict |= appears && flips.Count == 0;
                flips.Add(new VerdictFlip(timeline.History, timeline.Node, e, last, current, nodes, after, WasTransient: false));
                isAbsent = IsAbsent(current, after);
            }
            if (current.ToString() != last.ToString())
                lastSince = e.Envelope.Hlc.Time;
            (last, nodes) = (current, after);
            usedJournals.Add(current.Destination.Journal);
        }
        gaps.InsertRange(0, timelines.SelectMany(t => t.GapsOf(usedJournals)));
        var result = new VerdictHistory(query, began, first, last, flips.ToImmutable(), events, gaps.ToImmutable());
        return flips.Count == 0 && beginsAt is not null && last.HasSourceAndTarget
            ? result with { First = last, BeginsAt = lastSince } : result with { BeginsAt = beginsAt, HasNoInitialVerdict = hasNoInitialVerdict };
    }

    /// <summary>Whether the source or target does not exist, or is a pod whose flows are not programmed yet.</summary>
    private static bool IsAbsent(Exchange exchange, ImmutableArray<PastNode> nodes) => !exchange.IsAnswered && (!exchange.HasSourceAndTarget
        || exchange.Ends is { } ends && nodes.Any(node => IsBeingAttached(node, ends.Source) || IsBeingAttached(node, ends.Target)));

    private static bool IsBeingAttached(PastNode node, AttachmentId? attachment) =>
        attachment is { } id && node.State.Ports.GetValueOrDefault(id) is { Stage: not PortStage.Ready }
        && new Cookie(FlowKind.Pod, (ulong)CookieCause.Of(Port.Id(id)).Id).Value is var cookie && !node.Tables.All.Any(flow => flow.Cookie == cookie);

    internal static ImmutableArray<PastNode> NodesOf(List<NodeTimeline> timelines) => [.. timelines.Select(t => t.Node)];

    internal static NodeTimeline? Earliest(List<NodeTimeline> timelines) =>
        timelines.Where(t => t.Next is not null).MinBy(t => (t.Next!.Envelope.Hlc, t.Node.Name.Value));

    internal static bool MayChangeVerdict(IEvent e, PastNode before, NodeTimeline timeline, Exchange last, PacketQuery query) => e switch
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
