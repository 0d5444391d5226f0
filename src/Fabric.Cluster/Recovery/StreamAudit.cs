using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>
/// Detects that a stream's events or snapshot are missing from the cluster store. No watch reports that, and only a starting agent reads them.
/// </summary>
internal static class StreamAudit
{
    /// <exception cref="JournalException">The store is unavailable.</exception>
    public static async Task<bool> HasGapAsync(IJournal store, StreamHead head, CancellationToken cancellationToken)
    {
        try
        {
            return head.LastSequenceNr > 0 && await EndsEarlyAsync(store, head, cancellationToken);
        }
        catch (JournalException e) when (e.IsIncomplete)
        {
            return true;
        }
    }

    private static async Task<bool> EndsEarlyAsync(IJournal store, StreamHead head, CancellationToken cancellationToken)
    {
        var lastContiguous = head.SnapshotSequenceNr == 0 ? 0 : (await store.ReadSnapshotAsync(head.Stream, cancellationToken))?.SequenceNr ?? 0;
        await foreach (var e in store.ReadAsync(head.Stream, 1, cancellationToken))
        {
            if (e.SequenceNr == lastContiguous + 1)
                lastContiguous++;
        }

        // Pruning during the read looks like a gap too, but it follows a new snapshot.
        return lastContiguous < head.LastSequenceNr && await store.ReadHeadAsync(head.Stream, cancellationToken) == head;
    }
}
