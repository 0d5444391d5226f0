using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>An event, and the state that it led to.</summary>
public sealed record ReplayedEvent(RecordedEvent Event, NodeState State, ImmutableArray<string> Changes);

/// <summary>Rebuilds a node's state event by event.</summary>
public static class Replay
{
    /// <summary>The state before the first event that is replayed.</summary>
    /// <param name="from">Null, or before the journal's beginning: the earliest state that can be rebuilt.</param>
    /// <exception cref="HistoryException">Events that the state needs were dropped.</exception>
    public static async Task<NodeState> InitialStateAsync(NodeHistory history, EventBound? from, CancellationToken cancellationToken)
    {
        var extent = history.Extent;
        if (from is null || from.Time < extent.FirstTime || from.Ordering <= extent.FirstOrdering)
        {
            if (extent.DroppedThrough == 0)
                return NodeState.Initial;
            // The event of the earliest state may have been dropped, so its moment can't be looked up.
            var earliest = await history.FirstStateOrderingAsync(cancellationToken) ?? extent.FirstOrdering;
            return (await history.StateAtAsync(new Moment(earliest, extent.FirstTime!.Value, null), cancellationToken)).State;
        }
        else if (from.Ordering is { } first)
        {
            // The named event is replayed too, so start with the state before it.
            from = new EventBound(first - 1, null);
        }
        return (await history.StateAtAsync(from, cancellationToken)).State;
    }

    public static async IAsyncEnumerable<ReplayedEvent> RunAsync(
        NodeHistory history, NodeState start, long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var state = start;
        await foreach (var e in history.ReadEventsAsync(start.Ordering + 1, through, cancellationToken))
        {
            var next = state.Apply(e.Envelope, e.Event);
            yield return new ReplayedEvent(e, next, [.. StateChanges.Describe(e, state, next)]);
            state = next;
        }
    }
}

/// <summary>An event as it was stored, and decoded.</summary>
public sealed record RecordedEvent(EventEnvelope Envelope, IEvent Event)
{
    public long Ordering => Envelope.Ordering;

    /// <inheritdoc cref="IBatchEvent.Narrow"/>
    public RecordedEvent Narrow(string subject) => Event is IBatchEvent batch ? this with { Event = batch.Narrow(subject) } : this;
}
