using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

public sealed partial class NodeHistory
{
    /// <summary>Reads an event by its ordering (its position in the journal); null if it was dropped or its type is unknown.</summary>
    public async Task<RecordedEvent?> ReadEventAsync(long ordering, CancellationToken cancellationToken)
    {
        await foreach (var e in ReadEventsAsync(ordering, ordering, cancellationToken))
            return e;
        return null;
    }

    /// <summary>Reads an event by its sequence number; null if it was dropped or its type is unknown.</summary>
    public async Task<RecordedEvent?> ReadEventAsync(PersistenceId stream, long sequenceNr, CancellationToken cancellationToken)
    {
        await foreach (var e in _journal.ReadAsync(stream, sequenceNr, cancellationToken))
            return e.SequenceNr == sequenceNr && Decode(e) is { } decoded ? new RecordedEvent(e, decoded) : null;
        return null;
    }

    /// <summary>Reads a stream's events up to an ordering, newest first. Unknown event types are skipped.</summary>
    public async IAsyncEnumerable<RecordedEvent> ReadBackwardAsync(
        PersistenceId stream, long throughOrdering, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        const int MaxWindow = 1024;
        var window = 16;
        for (var end = await BisectAsync(stream, e => e.Ordering <= throughOrdering, cancellationToken); end > 0; end -= window)
        {
            window = (int)Math.Min(end, Math.Min(MaxWindow, window * 4));
            var batch = new List<EventEnvelope>(window);
            await foreach (var e in _journal.ReadAsync(stream, end - window + 1, cancellationToken))
            {
                if (e.SequenceNr > end)
                    break;
                batch.Add(e);
            }
            // The journal has dropped the rest.
            if (batch.Count == 0)
                yield break;
            batch.Reverse();
            foreach (var e in batch)
            {
                if (Decode(e) is { } decoded)
                    yield return new RecordedEvent(e, decoded);
            }
        }
    }

    /// <summary>Reads a stream's events from an ordering on, oldest first. Unknown event types are skipped.</summary>
    public async IAsyncEnumerable<RecordedEvent> ReadForwardAsync(
        PersistenceId stream, long fromOrdering, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var before = await BisectAsync(stream, e => e.Ordering < fromOrdering, cancellationToken);
        await foreach (var e in ReadStreamAsync(stream, before + 1, cancellationToken))
            yield return e;
    }

    /// <summary>Streams whose names begin with the prefix, by name. Some may have no event left.</summary>
    public ValueTask<ImmutableArray<PersistenceId>> ListStreamsAsync(string prefix, CancellationToken cancellationToken) =>
        _journal.FindStreamsAsync(prefix, cancellationToken);

    /// <summary>This node's copy of a cluster event; null if it has none.</summary>
    public async Task<RecordedEvent?> FindLocalCopyAsync(Causation clusterEvent, CancellationToken cancellationToken)
    {
        var copies = new PersistenceId(ObservedKind, clusterEvent.Stream.Value);
        // The copies are in the order of their sequence numbers, but with gaps.
        var nr = await BisectAsync(copies, e => Decode(e) is IObservedEvent o && o.SequenceNr <= clusterEvent.SequenceNr,
            cancellationToken);
        return nr > 0 && await ReadEventAsync(copies, nr, cancellationToken) is { Event: IObservedEvent found } copy
            && found.SequenceNr == clusterEvent.SequenceNr ? copy : null;
    }

    /// <summary>Maps each text id to the ordering of the last event whose append interned it. Unknown ids are omitted.</summary>
    public ValueTask<ImmutableDictionary<long, long>> TextOrderingsAsync(
        IReadOnlyCollection<long> ids, CancellationToken cancellationToken) => _journal.ReadTextOrderingsAsync(ids, cancellationToken);

    /// <summary>Runs a search. Unknown event types are skipped.</summary>
    public async Task<ImmutableArray<RecordedEvent>> FindAsync(EventSearch search, CancellationToken cancellationToken) =>
        [.. from e in await _journal.FindAsync(search, cancellationToken) let decoded = Decode(e) where decoded is not null select new RecordedEvent(e,
            decoded)];

    /// <summary>How many events a search finds, without reading them.</summary>
    public ValueTask<long> CountAsync(EventSearch search, CancellationToken cancellationToken) => _journal.CountAsync(search, cancellationToken);

    private const string ObservedKind = Fabric.Entities.ClusterObserver.PersistenceKind;

    /// <summary>
    /// Bisects a stream for the last event that meets a condition, and returns its number; 0 if there is none. All events before it must meet the
    /// condition too.
    /// </summary>
    private async Task<long> BisectAsync(PersistenceId stream, Predicate<EventEnvelope> predicate, CancellationToken cancellationToken)
    {
        var (low, high) = (0L, (await _journal.ReadHeadAsync(stream, cancellationToken)).LastSequenceNr);
        while (low < high)
        {
            var middle = low + (high - low + 1) / 2;
            EventEnvelope? found = null;
            await foreach (var e in _journal.ReadAsync(stream, middle, cancellationToken))
            {
                found = e;
                break;
            }
            // The journal drops the oldest events first: if nothing is left from here on, nothing is left before.
            if (found is null)
                return 0;
            if (predicate(found))
                low = found.SequenceNr;
            else
                high = middle - 1;
        }
        return low;
    }
}
