using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>A node's state, flows and Services, moved on event by event.</summary>
/// <remarks>The node's two journals have one clock, so that their events are read as one history.</remarks>
internal sealed class NodeTimeline : IAsyncDisposable
{
    private readonly FlowTexts _texts;
    private readonly IAsyncEnumerator<RecordedEvent> _own;
    private readonly NodeHistory? _services;
    private readonly IAsyncEnumerator<RecordedEvent>? _ofServices;
    private readonly DateTimeOffset? _end;
    private (RecordedEvent? Own, RecordedEvent? OfServices) _next;

    private NodeTimeline(NodeHistory history, FlowTexts texts, PastNode node, IAsyncEnumerator<RecordedEvent> own, NodeHistory? services,
        IAsyncEnumerator<RecordedEvent>? ofServices, DateTimeOffset? end) =>
        (History, _texts, Node, _own, _services, _ofServices, _end) = (history, texts, node, own, services, ofServices, end);

    public NodeHistory History { get; }

    public PastNode Node { get; private set; }

    /// <summary>The event that <see cref="ApplyAsync"/> applies next; null at the end.</summary>
    public RecordedEvent? Next => IsOfServices ? _next.OfServices : _next.Own;

    /// <summary>The flows that the last event added or removed.</summary>
    public ImmutableArray<Flow> Touched { get; private set; } = [];

    /// <summary>The attachment that the last event was about, if it was a port's.</summary>
    public AttachmentId? LastAttachment { get; private set; }

    /// <summary>The time after the beginning of which it is not known what was served for Services; null if there is none.</summary>
    /// <remarks>Until its end, the first known Services stand for those.</remarks>
    public HistoryGap? WithoutServices { get; private init; }

    private bool IsOfServices => _next.OfServices is { } e && (_next.Own is not { } own || e.Envelope.Hlc < own.Envelope.Hlc);

    /// <param name="through">The last moment that counts; null: the newest.</param>
    public static async Task<NodeTimeline> StartAsync(NodeHistory history, Moment from, Moment? through, CancellationToken cancellationToken)
    {
        var texts = new FlowTexts(history);
        var past = await history.StateAsync(from, cancellationToken);
        var services = await ServiceHistory.OpenAsync(history.Path, cancellationToken);
        try
        {
            var known = services is null ? null : await ServiceHistory.AtAsync(services, from.Time, cancellationToken);
            var first = known ?? (services is null ? null : await ServiceHistory.FirstAsync(services, cancellationToken));
            var node = await PastNode.OfAsync(past, first?.State ?? ServiceState.Empty, texts, cancellationToken) with
            {
                Places = await PastNode.PlacesAsync(history, from, cancellationToken),
            };
            var timeline = new NodeTimeline(history, texts, node,
                Events(history, from.Ordering, through?.Ordering ?? history.Horizon.LastOrdering), services,
                services is null ? null : Events(services, first!.Ordering, services.Horizon.LastOrdering), through?.Time)
            {
                WithoutServices = services is not null && known is null ? new HistoryGap(from.Time, await services.FirstStateTimeAsync(cancellationToken),
                    $"the journal of Services of {node.Name} has dropped its events of that time") : null,
            };
            timeline._next = (await NextOfAsync(timeline._own), await timeline.NextOfServicesAsync());
            return timeline;
        }
        catch
        {
            await (services?.DisposeAsync() ?? default);
            throw;
        }

        IAsyncEnumerator<RecordedEvent> Events(NodeHistory of, long after, long last) =>
            of.EventsAsync(after + 1, last, cancellationToken).GetAsyncEnumerator(cancellationToken);
    }

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        var e = Next!;
        (Touched, LastAttachment) = ([], null);
        if (IsOfServices)
        {
            var services = Node.State.Services.Apply(e.Envelope.SequenceNr, (ServicesChanged)e.Event);
            Node = Node.With(Node.State.With(services), Node.Flows);
            _next.OfServices = await NextOfServicesAsync();
            return;
        }
        var state = Node.State.Apply(e.Envelope, e.Event);
        var flows = Node.Flows;
        LastAttachment = e.Event is PortEvent ? AttachmentId.Parse(e.Envelope.Stream.Key) : null;
        switch (e.Event)
        {
            case FlowEvent.FlowsChanged changed:
                var removed = await _texts.ReadAsync(changed.Removed, cancellationToken);
                var added = await _texts.ReadAsync(changed.Added, cancellationToken);
                flows = removed.Aggregate(flows, (all, f) => all.Remove(f.Id, f.Flow));
                flows = added.Aggregate(flows, (all, f) => all.Add(f.Id, f.Flow));
                Touched = [.. removed.Concat(added).Select(f => f.Flow)];
                break;
            case FlowEvent.HistoryGap gap:
                flows = (await _texts.ReadAsync(gap.Programmed, cancellationToken)).Aggregate(RecordedFlows.Empty, (all, f) => all.Add(f.Id, f.Flow));
                break;
        }
        Node = Node.With(state, flows);
        if (Node.Places is { } places && FloatingTarget.ChangeIn(e.Event) is { } change)
            Node = Node with { Places = FollowedStreams.AddressPlaces.Entity.Evolve(places, change) };
        _next.Own = await NextOfAsync(_own);
    }

    public async ValueTask DisposeAsync()
    {
        await _own.DisposeAsync();
        await (_ofServices?.DisposeAsync() ?? default);
        await (_services?.DisposeAsync() ?? default);
    }

    /// <summary>The journal of Services has orderings of its own, so its end is a time.</summary>
    private async ValueTask<RecordedEvent?> NextOfServicesAsync() =>
        await NextOfAsync(_ofServices) is { } e && !(e.Envelope.Hlc.Time > _end) ? e : null;

    private static async ValueTask<RecordedEvent?> NextOfAsync(IAsyncEnumerator<RecordedEvent>? events) =>
        events is not null && await events.MoveNextAsync() ? events.Current : null;
}
