using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// Snapshots, prunes and replaces event streams that are stored in the Kubernetes API. A snapshot is split into parts, one object each. They are written before
/// the stream's Journal object makes the snapshot current.
/// </summary>
internal sealed class KubernetesSnapshots(KubernetesJournals journals, JournalPartStore parts)
{
    /// <summary>A larger snapshot takes too long to write between two appends to a busy stream.</summary>
    private const int LargeBytes = 64 << 10;

    /// <summary>After this many further events, the writer of an announced snapshot is taken to have failed.</summary>
    private const int AbandonedAfterEvents = 200;

    /// <summary>The last snapshot of each stream that this process announced: named in the journal before uploading its parts.</summary>
    private readonly Dictionary<PersistenceId, SnapshotRef> _announced = [];

    public async Task<Snapshot?> ReadAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        SnapshotRef? missing = null;
        while (true)
        {
            if ((await journals.ReadAsync(stream, cancellationToken)).Head.Snapshot is not { } stored)
                return null;
            if (stored == missing)
                throw DamagedSnapshotError(stream, $"the snapshot at {stored.SequenceNr}, to which its journal refers, is incomplete");
            if (await parts.ReadSnapshotAsync(stream, stored, cancellationToken) is not { } payload)
            {
                // Either two newer snapshots have followed meanwhile, or this one is lost. Reading the journal again tells which.
                missing = stored;
                continue;
            }
            var snapshot = new Snapshot(stream, stored.SequenceNr, stored.Manifest, Hlc.Parse(stored.Hlc), payload);
            return JournalRows.SnapshotChecksum(snapshot) == stored.Crc32C
                ? snapshot
                : throw DamagedSnapshotError(stream, $"the snapshot at {stored.SequenceNr} does not match its checksum");
        }
    }

    public async Task<bool> SaveAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        var stream = snapshot.Stream;
        var cached = await journals.ReadAsync(stream, cancellationToken);
        for (var attempt = 0; attempt < KubernetesJournals.MaxAttempts; attempt++)
        {
            var head = cached.Head;
            if (snapshot.SequenceNr > head.Last)
                throw AppendChecks.SnapshotAhead(snapshot, head.Last);
            if (snapshot.SequenceNr < head.SnapshotNr)
                return false;
            if (await journals.BumpAfterFailureAsync(stream, cached, cancellationToken))
            {
                cached = await journals.ReadChangedAsync(stream, cached, cancellationToken);
                continue;
            }
            if (snapshot.Payload.Length > LargeBytes && snapshot.SequenceNr > head.SnapshotNr)
                return await SaveLargeAsync(snapshot, cached, cancellationToken);
            // Rewrite the parts on each attempt: parts written for an earlier version of the Journal object may be garbage-collected.
            var reference = await WriteAsync(parts.Split(snapshot, cached.Version), cancellationToken);
            // The previous snapshot stays until this one has a successor, because the writer may not have read this one back yet.
            var previous = head.SnapshotNr == snapshot.SequenceNr ? head.Previous : head.Snapshot;
            (var done, cached) = await journals.UpdateAsync(
                stream, cached, head with { Snapshot = reference, Previous = previous }, cancellationToken);
            if (done || cached.Head.Snapshot == reference)
                return true;
        }
        throw TooManyConflicts(stream);
    }

    public async Task<bool> PruneAsync(PersistenceId stream, long through, CancellationToken cancellationToken)
    {
        var cached = await journals.ReadAsync(stream, cancellationToken);
        for (var attempt = 0; attempt < KubernetesJournals.MaxAttempts; attempt++)
        {
            if (cached.Head.SnapshotNr < through)
                throw AppendChecks.PruneWithoutSnapshot(stream, through, cached.Head.SnapshotNr);
            if (cached.Head.Pruned >= through)
                return true;
            (var done, cached) = await journals.UpdateAsync(stream, cached, JournalAppendPlan.Pruned(cached.Head, through), cancellationToken);
            if (done)
                return true;
        }
        throw new JournalException($"prune {stream}", $"it conflicted with other writers {KubernetesJournals.MaxAttempts} times",
            isTransient: true);
    }

    public async Task<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken)
    {
        var snapshot = replacement.Snapshot;
        var stream = snapshot.Stream;
        var cached = await journals.ReadAsync(stream, cancellationToken);
        if (await journals.BumpAfterFailureAsync(stream, cached, cancellationToken))
            cached = await journals.ReadAsync(stream, cancellationToken);
        if (!replacement.Expects(JournalRecords.ToStreamHead(stream, cached.Head)))
            return false;
        var reference = await WriteAsync(parts.Split(snapshot, cached.Version), cancellationToken);
        var updated = JournalRecords.Advance(JournalRecords.Empty(cached.Head.Cluster, stream), stream, snapshot.SequenceNr, replacement.Commit);
        var (_, latest) = await journals.UpdateAsync(stream, cached, updated with { Pruned = snapshot.SequenceNr, Snapshot = reference }, cancellationToken);
        return latest.Head.Snapshot == reference;
    }

    /// <summary>Saves a large snapshot after announcing it in <see cref="JournalSpec.Previous"/>, so that concurrent appends don't orphan its parts.</summary>
    private async Task<bool> SaveLargeAsync(Snapshot snapshot, CachedJournal cached, CancellationToken cancellationToken)
    {
        var (stream, split) = (snapshot.Stream, parts.Split(snapshot, cached.Version));
        var earlier = _announced.GetValueOrDefault(stream);
        _announced[stream] = split.Reference;
        await UpdateAsync(stream, head => MayAnnounce(snapshot, head, earlier) ? head with { Previous = split.Reference } : null, cancellationToken);
        await WriteAsync(split, cancellationToken);
        await UpdateAsync(
            stream, head => head.Previous == split.Reference ? head with { Snapshot = head.Previous, Previous = head.Snapshot } : null, cancellationToken);
        return true;
    }

    private static bool MayAnnounce(Snapshot snapshot, JournalSpec head, SnapshotRef? lastAnnounced) =>
        snapshot.SequenceNr > head.SnapshotNr && snapshot.SequenceNr <= head.Last
        && (head.Previous is not { } other || other.SequenceNr <= head.SnapshotNr || other == lastAnnounced
            || snapshot.SequenceNr - other.SequenceNr >= AbandonedAfterEvents);

    /// <param name="change">Returns null if another writer's snapshot takes precedence.</param>
    private async Task UpdateAsync(PersistenceId stream, Func<JournalSpec, JournalSpec?> change, CancellationToken cancellationToken)
    {
        var cached = await journals.ReadAsync(stream, cancellationToken);
        for (var attempt = 0; attempt < KubernetesJournals.MaxAttempts; attempt++)
        {
            var changed = change(cached.Head) ?? throw new JournalException($"save snapshot of {stream}", "another agent is storing one", isTransient: true);
            (var done, cached) = await journals.UpdateAsync(stream, cached, changed, cancellationToken);
            if (done)
                return;
        }
        throw TooManyConflicts(stream);
    }

    private Task<SnapshotRef> WriteAsync(SnapshotParts snapshot, CancellationToken cancellationToken) =>
        journals.WritePartsAsync(snapshot.Stream, snapshot.JournalVersion, () => parts.WriteSnapshotAsync(snapshot, cancellationToken));

    private static JournalException TooManyConflicts(PersistenceId stream) =>
        new($"save snapshot of {stream}", $"it conflicted with other writers {KubernetesJournals.MaxAttempts} times", isTransient: true);

    private static JournalException DamagedSnapshotError(PersistenceId stream, string message) =>
        new($"read snapshot of {stream}", message, isTransient: false) { IsIncomplete = true };
}
