using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Finds the events that decided whether packets arrive and are answered, in one pass over the journals.</summary>
/// <remarks>
/// The journals of all nodes are merged in HLC order, which never puts an effect before its cause. A packet is traced again only after events that can change
/// its path: those about a flow that it would match, or about its source or target.
/// </remarks>
public sealed class PacketReplay : IAsyncDisposable
{
    private readonly ExchangeSimulator _simulator = new(new RecordedTracer());
    private readonly List<NodeTimeline> _timelines = [];

    private PacketReplay()
    {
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
        await replay.RunAsync(trackers, cancellationToken);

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

    private async Task AddJournalAsync(NodeHistory history, EventBound since, EventBound? until, CancellationToken cancellationToken)
    {
        var through = until is null ? null : await history.FindMomentAsync(until, cancellationToken);
        var from = await history.FindMomentAsync(since, cancellationToken);
        _timelines.Add(await NodeTimeline.StartAsync(history, from, through, cancellationToken));
    }

    private async Task RunAsync(List<OutcomeTracker> trackers, CancellationToken cancellationToken)
    {
        while (EarliestTimeline() is { } timeline)
        {
            var (e, before) = (timeline.Next!, timeline.Node);
            await timeline.ApplyAsync(cancellationToken);
            foreach (var tracker in trackers)
            {
                if (!MayChangeOutcome(e.Event, before, timeline, tracker.Last, tracker.Packet))
                    continue;
                var after = await TraceAsync(tracker.Packet, cancellationToken);
                tracker.Observe(new VerdictFlip(timeline.History, timeline.Node, e, tracker.Last, after, CurrentNodes().Replace(timeline.Node, before)));
            }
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
}
