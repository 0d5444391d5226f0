using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Runs an event query against a node's journal. Callable from any thread, one call per instance at a time.</summary>
public sealed class EventReader(INodeJournal journal, EventQuery query, EventFilter filter)
{
    // Read in batches, because an open read blocks SQLite's WAL checkpoints.
    private const int BatchSize = 512;

    // Appends to different streams may commit out of timestamp order, but by less than this.
    private static readonly TimeSpan OrderSlack = TimeSpan.FromSeconds(5);

    /// <summary>The newest events that match, at most the query's limit, oldest first, up to a journal position (an ordering).</summary>
    /// <exception cref="JournalException">The journal is damaged or can't be read.</exception>
    public async IAsyncEnumerable<EventEnvelope> ReadAsync(
        long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var last = Math.Min(through, query.Until?.Ordering ?? long.MaxValue);
        if (filter.FiltersByPod)
        {
            foreach (var e in await new AttachmentEvents(journal, query, filter).FindAsync(last, cancellationToken))
                yield return e;
            yield break;
        }
        for (var next = await FindStartAsync(last, cancellationToken); next <= last;)
        {
            var batch = await journal.FindAsync(new EventSearch(filter.Criterion, next, last, BatchSize), cancellationToken);
            foreach (var e in batch.Where(filter.Matches))
                yield return e;
            next = batch.Length == BatchSize ? batch[^1].Ordering + 1 : long.MaxValue;
        }
    }

    /// <summary>Searches backwards for the ordering of the first result, until the query's limit or the start of its range.</summary>
    private async Task<long> FindStartAsync(long last, CancellationToken cancellationToken)
    {
        var (first, remaining) = (long.MaxValue, query.Limit);
        var floor = Math.Max(1, query.Since?.Ordering ?? 1);
        while (last >= floor)
        {
            var search = new EventSearch(filter.Criterion, floor, last, Math.Min(BatchSize, remaining), NewestFirst: true);
            var batch = await journal.FindAsync(search, cancellationToken);
            foreach (var e in batch.Where(filter.Matches))
                (first, remaining) = (e.Ordering, remaining - 1);
            if (remaining == 0 || batch.Length < search.Limit || query.Since?.Time is { } since && batch[^1].Hlc.Time + OrderSlack < since)
                break;
            last = batch[^1].Ordering - 1;
        }
        return first;
    }
}
