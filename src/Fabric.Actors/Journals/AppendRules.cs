using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Validation shared by all journal implementations, so that they reject the same requests.</summary>
internal static class AppendRules
{
    /// <exception cref="ArgumentException">The append is inconsistent, which is a bug in the caller. Nothing was written.</exception>
    public static void Check(Append append)
    {
        ArgumentNullException.ThrowIfNull(append);
        if (append.Events.IsDefaultOrEmpty)
            throw new ArgumentException($"an append to {append.Stream} needs at least one event", nameof(append));
        if (append.ExpectedSequenceNr < 0)
            throw new ArgumentException($"{append.Stream}: expected sequence number {append.ExpectedSequenceNr} is negative",
                nameof(append));
        var commit = append.CommitId;
        var expected = append.ExpectedSequenceNr;
        foreach (var e in append.Events)
        {
            expected++;
            if (e.Stream != append.Stream || e.SequenceNr != expected || e.CommitId != commit)
                throw new ArgumentException($"event {e.Stream}#{e.SequenceNr} of commit {e.CommitId} does not belong at "
                    + $"{append.Stream}#{expected} of commit {commit}", nameof(append));
            if (!e.IsIntact)
                throw new ArgumentException($"event {e.Stream}#{e.SequenceNr} has a wrong checksum", nameof(append));
        }
    }

    public static ImmutableArray<InternedText> TextsOf(Append append) => append.Texts.IsDefault ? [] : append.Texts;

    public static void Check(Snapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (snapshot.SequenceNr < 1)
            throw new ArgumentException($"a snapshot of {snapshot.Stream} needs a sequence number of at least 1", nameof(snapshot));
    }

    /// <summary>The event as it is stored: with its position in the journal, and its wall time truncated to UTC milliseconds.</summary>
    public static EventEnvelope AsStored(EventEnvelope e, long ordering) => e with
    {
        Ordering = ordering,
        WallTime = DateTimeOffset.FromUnixTimeMilliseconds(e.WallTime.ToUnixTimeMilliseconds()),
    };

    public static JournalException TextCollision(PersistenceId stream, long id) => new($"append to {stream}",
        $"ID {id} of the journal's string table already maps to a different string", isTransient: false);

    public static JournalException AppendToProjection(PersistenceId stream) => new($"append to {stream}",
        "the stream stores a projection's snapshots and takes no events", isTransient: false);

    public static JournalException SnapshotAhead(Snapshot snapshot, long last) => new($"save snapshot of {snapshot.Stream}",
        $"its sequence number {snapshot.SequenceNr} is beyond the stream's last one, {last}", isTransient: false);

    public static JournalException PruneWithoutSnapshot(PersistenceId stream, long through, long snapshot) => new(
        $"prune {stream} through {through}",
        snapshot == 0 ? "it has no snapshot" : $"its newest snapshot is at {snapshot}", isTransient: false);
}
