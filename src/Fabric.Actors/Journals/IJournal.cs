using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Streams of events with optimistic concurrency, their heads (last positions) and their snapshots.</summary>
/// <remarks>
/// All members may be called from any thread. If the storage fails, an append returns <see cref="AppendOutcome.Unknown"/> and does not throw; reads
/// throw <see cref="JournalException"/>. Every implementation inherits the tests in JournalContract.
/// </remarks>
public interface IJournal : IAsyncDisposable
{
    /// <summary>Compare-and-set on the stream's head.</summary>
    ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken);

    ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken);

    /// <summary>The stream's events from a sequence number on, in order, without those that were pruned.</summary>
    IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken);

    /// <summary>The newest snapshot, or null.</summary>
    ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken);

    /// <summary>Stores a snapshot. One that is older than the stored one is ignored.</summary>
    /// <exception cref="JournalException">The snapshot could not be stored; the older one is still there.</exception>
    ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken);

    /// <summary>Deletes events up to and including <paramref name="throughSequenceNr"/>; the head stays.</summary>
    /// <exception cref="JournalException">There is no snapshot at or beyond that number: pruning would lose state.</exception>
    ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken);
}

/// <summary>A stream's end: never deleted, so sequence numbers survive pruning.</summary>
/// <param name="LastSequenceNr">0 for a stream that has never been written.</param>
/// <param name="LastCommitId">Null for a stream that has never been written.</param>
/// <param name="SnapshotSequenceNr">The sequence number of the newest snapshot; 0 if there is none.</param>
public sealed record StreamHead(PersistenceId Stream, long LastSequenceNr, CommitId? LastCommitId, long SnapshotSequenceNr)
{
    public static StreamHead Empty(PersistenceId stream) => new(stream, 0, null, 0);
}

/// <summary>An entity's state after the event <paramref name="SequenceNr"/>.</summary>
/// <param name="SequenceNr">
/// At least 1. A projection of the whole node journal stores its snapshots in a stream without events. For those, this is a position in the journal,
/// and is not checked against the stream's head.
/// </param>
/// <param name="Manifest">The state's format, for example <c>pool-state/1</c>.</param>
/// <param name="Hlc">The HLC of the last event that the state includes.</param>
public sealed record Snapshot(PersistenceId Stream, long SequenceNr, string Manifest, Hlc Hlc, ReadOnlyMemory<byte> Payload);
