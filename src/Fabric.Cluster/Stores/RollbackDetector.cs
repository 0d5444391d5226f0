using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Ends a watch when the store has lost events that the watch has seen.</summary>
internal sealed class RollbackDetector(IJournal store)
{
    private StreamPosition _seen = StreamPosition.Start;

    public void OnDelivered(EventEnvelope e) => _seen = StreamPosition.Of(e);

    /// <param name="next">The number of the event that the watch waits for.</param>
    /// <exception cref="JournalException">The stream was rolled back.</exception>
    public async Task CheckAsync(StreamHead head, long next, CancellationToken cancellationToken)
    {
        if (head.LastSequenceNr < next - 1 || await _seen.ExistsInAsync(store, head, cancellationToken) is false)
            throw Failure(head.Stream.Value, next - 1);
        _seen = new StreamPosition(head.LastSequenceNr, default, head.LastCommitId?.ToString());
    }

    private static JournalException Failure(string stream, long seen) =>
        new($"watch {stream}", $"{stream} no longer has event {seen}: the store was emptied, or restored from a backup", isTransient: true);
}
