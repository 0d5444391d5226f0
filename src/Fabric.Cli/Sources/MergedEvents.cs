using System.Runtime.CompilerServices;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Merges several nodes' events by their hybrid clocks. Each node's own events keep their order.</summary>
internal static class MergedEvents
{
    /// <param name="limit">How many of the newest events of all journals to return.</param>
    public static async IAsyncEnumerable<EventEntry> MergeAsync(IReadOnlyList<IAsyncEnumerable<EventEntry>> journals, int limit,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Merge in batches, because each journal that is being read may hold a connection to the agent.
        var newest = new Queue<EventEntry>();
        foreach (var batch in journals.Chunk(NodeQuery.MaxParallelRequests))
            newest = await MergeNewestAsync([newest.ToAsyncEnumerable(), .. batch], limit, cancellationToken);
        foreach (var entry in newest)
            yield return entry;
    }

    private static async Task<Queue<EventEntry>> MergeNewestAsync(IAsyncEnumerable<EventEntry>[] journals, int limit, CancellationToken cancellationToken)
    {
        var newest = new Queue<EventEntry>();
        var heads = new PriorityQueue<IAsyncEnumerator<EventEntry>, (Hlc, NodeName, long)>();
        try
        {
            foreach (var journal in journals)
                await AdvanceAsync(heads, journal.GetAsyncEnumerator(cancellationToken));
            (Hlc, NodeName, long)? previous = null;
            while (heads.TryPeek(out var head, out var position))
            {
                // An event about several pods is among the events of each.
                if (position != previous)
                    newest.Enqueue(head.Current);
                if (newest.Count > limit)
                    newest.Dequeue();
                previous = position;
                heads.Dequeue();
                await AdvanceAsync(heads, head);
            }
        }
        finally
        {
            foreach (var (unfinished, _) in heads.UnorderedItems)
                await unfinished.DisposeAsync();
        }
        return newest;
    }

    private static async Task AdvanceAsync(
        PriorityQueue<IAsyncEnumerator<EventEntry>, (Hlc, NodeName, long)> heads, IAsyncEnumerator<EventEntry> journal)
    {
        var hasNext = false;
        try
        {
            hasNext = await journal.MoveNextAsync();
        }
        finally
        {
            if (!hasNext)
                await journal.DisposeAsync();
        }
        if (hasNext)
            heads.Enqueue(journal, (journal.Current.Hlc, journal.Current.Node.GetValueOrDefault(), journal.Current.Ordering));
    }
}
