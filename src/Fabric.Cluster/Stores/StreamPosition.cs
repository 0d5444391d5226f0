using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Identifies an event. Its sequence number alone does not, because a store that was rolled back assigns numbers again.</summary>
/// <param name="Hlc">The event's hybrid logical clock timestamp, or a later one.</param>
/// <param name="Commit">The id of the event's commit; null if the event is known only from a snapshot, or from its copy in a node's journal.</param>
public sealed record StreamPosition(long SequenceNr, Hlc Hlc, string? Commit = null)
{
    /// <summary>Later than any event, so that only the sequence number is compared.</summary>
    public static Hlc UnknownHlc { get; } = new(ulong.MaxValue);

    public static StreamPosition Start { get; } = new(0, default);

    public static StreamPosition Of(EventEnvelope e) => new(e.SequenceNr, e.Hlc, e.CommitId.ToString());

    /// <returns>Null if the event was pruned.</returns>
    internal async Task<bool?> ExistsInAsync(IJournal store, StreamHead head, CancellationToken cancellationToken)
    {
        if (SequenceNr == 0 || head.LastSequenceNr < SequenceNr)
            return SequenceNr == 0;
        if (head.LastSequenceNr == SequenceNr && Commit is not null)
            return head.LastCommitId?.ToString() == Commit;
        await foreach (var e in store.ReadAsync(head.Stream, SequenceNr, cancellationToken))
        {
            if (e.SequenceNr != SequenceNr)
                break;
            return Commit is null ? e.Hlc <= Hlc : e.CommitId.ToString() == Commit;
        }

        return null;
    }
}
