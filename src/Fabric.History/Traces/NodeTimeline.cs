using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>Replays a node's state and flows one event at a time.</summary>
/// <remarks>The node journal and the feature journals share a clock, so their events are merged by timestamp.</remarks>
internal sealed class NodeTimeline : IAsyncDisposable
{
    private readonly FlowTexts _texts;

    /// <summary>The node's own journal is the first.</summary>
    private readonly List<Cursor> _cursors = [];

    private NodeTimeline(NodeHistory history) => (History, _texts) = (history, new FlowTexts(history));

    public NodeHistory History { get; }

    public PastNode Node { get; private set; } = null!;

    /// <summary>The event that <see cref="ApplyAsync"/> applies next; null at the end.</summary>
    public RecordedEvent? Next => Earliest?.Next;

    /// <summary>The flows that the last event added or removed.</summary>
    public ImmutableArray<Flow> ChangedFlows { get; private set; } = [];

    /// <summary>The attachment of the last event; null unless that was a port event.</summary>
    public AttachmentId? LastAttachment { get; private set; }

    private Cursor? Earliest
    {
        get
        {
            Cursor? earliest = null;
            foreach (var cursor in _cursors)
            {
                if (cursor.Next is { } e && (earliest is null || e.Envelope.Hlc < earliest.Next!.Envelope.Hlc))
                    earliest = cursor;
            }
            return earliest;
        }
    }

    /// <param name="through">The last moment to include; null for the latest.</param>
    public static async Task<NodeTimeline> StartAsync(NodeHistory history, Moment from, Moment? through, CancellationToken cancellationToken)
    {
        var timeline = new NodeTimeline(history);
        try
        {
            var past = await FeatureStates.LoadAsync(history, await history.StateAtAsync(from, cancellationToken), cancellationToken);
            timeline.Node = await PastNode.FromStateAsync(past, timeline._texts, cancellationToken);
            timeline._cursors.Add(new Cursor(history));
            await timeline._cursors[0].StartAsync(from.Ordering, through?.Ordering ?? history.Extent.LastOrdering, cancellationToken);
            foreach (var journal in FeatureJournal.All.Where(journal => journal.IsPartOfState))
                await timeline.AddAsync(journal, from.Time, through?.Time, cancellationToken);
            return timeline;
        }
        catch
        {
            await timeline.DisposeAsync();
            throw;
        }
    }

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        var cursor = Earliest!;
        var e = cursor.Next!;
        (ChangedFlows, LastAttachment) = ([], null);
        if (cursor.Journal is { } journal)
            Node = Node.With(Node.State.With(cursor.State = journal.Apply(cursor.State!, e.Envelope.SequenceNr, e.Event)), Node.Flows);
        else
            await ApplyNodeEventAsync(e, cancellationToken);
        await cursor.MoveAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var cursor in _cursors)
            await cursor.DisposeAsync();
    }

    private async Task AddAsync(FeatureJournal journal, DateTimeOffset from, DateTimeOffset? through, CancellationToken cancellationToken)
    {
        if (await journal.OpenSiblingAsync(History.Path, cancellationToken) is not { } featureHistory)
            return;
        var cursor = new Cursor(featureHistory) { Journal = journal, End = through };
        _cursors.Add(cursor);
        // If retention has dropped that time, the oldest state stands for it.
        var first = await journal.StateAtAsync(featureHistory, from, cancellationToken) ?? await journal.EarliestStateAsync(featureHistory, cancellationToken);
        Node = Node.With(Node.State.With(cursor.State = first.State), Node.Flows);
        await cursor.StartAsync(first.Ordering, featureHistory.Extent.LastOrdering, cancellationToken);
    }

    private async Task ApplyNodeEventAsync(RecordedEvent e, CancellationToken cancellationToken)
    {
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
                ChangedFlows = [.. removed.Concat(added).Select(f => f.Flow)];
                break;
            case FlowEvent.HistoryGap gap:
                flows = (await _texts.ReadAsync(gap.Programmed, cancellationToken)).Aggregate(RecordedFlows.Empty, (all, f) => all.Add(f.Id, f.Flow));
                break;
        }
        Node = Node.With(state, flows);
    }

    /// <summary>A read position in one journal.</summary>
    private sealed class Cursor(NodeHistory history) : IAsyncDisposable
    {
        private IAsyncEnumerator<RecordedEvent>? _events;

        /// <summary>Null for the node's own journal, which the caller has opened and closes.</summary>
        public FeatureJournal? Journal { get; init; }

        /// <summary>Where reading stops. It is a time, because the node journal's orderings don't apply to a feature journal.</summary>
        public DateTimeOffset? End { get; init; }

        public IStateSlice? State { get; set; }

        public RecordedEvent? Next { get; private set; }

        public ValueTask StartAsync(long after, long last, CancellationToken cancellationToken)
        {
            _events = history.ReadEventsAsync(after + 1, last, cancellationToken).GetAsyncEnumerator(cancellationToken);
            return MoveAsync();
        }

        public async ValueTask MoveAsync() => Next = await _events!.MoveNextAsync() && !(_events.Current.Envelope.Hlc.Time > End) ? _events.Current : null;

        public async ValueTask DisposeAsync()
        {
            await (_events?.DisposeAsync() ?? default);
            if (Journal is not null)
                await history.DisposeAsync();
        }
    }
}
