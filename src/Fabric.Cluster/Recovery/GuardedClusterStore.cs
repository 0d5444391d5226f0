using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Wraps the store for the cluster's entities, and keeps them from handling commands based on a stream that has lost events.</summary>
/// <remarks>
/// An entity's recovery ends with reading the stream's head (its last sequence number), so checking that call covers all its reads. Used on the event loop.
/// </remarks>
public sealed class GuardedClusterStore(ClusterReplicas replicas) : IClusterStore
{
    private readonly IClusterStore _store = replicas.Store;

    public async ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        // Decisions depend on several streams, so data loss in one pauses all. Throw, because after Unknown the caller would retry the same decision.
        if (replicas.WritePauseReason is { } reason)
            throw new JournalException($"append to {append.Stream}", reason, isTransient: true);
        replicas.UnreplicatedMeshAuditor.MarkUsed(append.Stream);
        var outcome = await _store.AppendAsync(append, cancellationToken);
        if (outcome is AppendOutcome.Appended)
            replicas.Find(append.Stream)?.Observe(StreamPosition.Of(append.Events[^1]));
        else if (outcome is AppendOutcome.Unknown)
            replicas.Find(append.Stream)?.RequireFullCheck();
        return outcome;
    }

    public async ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) => replicas.Find(stream) is { } replica
        ? await replica.ReadVerifiedHeadAsync(cancellationToken)
        : await _store.ReadHeadAsync(stream, cancellationToken);

    public async ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        replicas.UnreplicatedMeshAuditor.MarkUsed(stream);
        var snapshot = await AuditIfIncompleteAsync(stream, _store.ReadSnapshotAsync(stream, cancellationToken));
        replicas.ObserveRebuild(stream, RebuiltSnapshot.EventOf(snapshot));
        return snapshot;
    }

    public async IAsyncEnumerable<EventEnvelope> ReadAsync(
        PersistenceId stream, long fromSequenceNr, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var events = _store.ReadAsync(stream, fromSequenceNr, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await AuditIfIncompleteAsync(stream, events.MoveNextAsync()))
            yield return events.Current;
    }

    public IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        _store.WatchAsync(stream, fromSequenceNr, cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        var withLineage = await AuditIfIncompleteAsync(snapshot.Stream, SnapshotLineage.AddAsync(_store, snapshot, cancellationToken));
        await _store.SaveSnapshotAsync(withLineage, cancellationToken);
    }

    public ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        _store.PruneAsync(stream, throughSequenceNr, cancellationToken);

    public ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) =>
        _store.ReplaceAsync(replacement, cancellationToken);

    public ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken) => _store.PutLeaseAsync(name, value, duration, expectedVersion, cancellationToken);

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        _store.DeleteLeaseAsync(name, expectedVersion, cancellationToken);

    public ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _store.ReadLeasesAsync(prefix, cancellationToken);

    public IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _store.WatchLeasesAsync(prefix, cancellationToken);

    /// <summary>Does not close the wrapped store, which its owner disposes.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>
    /// Requests a full check of the stream if the read finds segments or snapshots missing. A watch never rereads old data, so it can't notice.
    /// </summary>
    private async ValueTask<T> AuditIfIncompleteAsync<T>(PersistenceId stream, ValueTask<T> read)
    {
        try
        {
            return await read;
        }
        catch (JournalException e) when (e.IsIncomplete && replicas.Find(stream) is { } replica)
        {
            replica.RequireFullCheck();
            replica.RequestAudit();
            throw;
        }
    }
}
