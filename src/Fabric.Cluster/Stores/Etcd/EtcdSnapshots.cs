using System.Security.Cryptography;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Fabric.Messages;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>Stores the snapshots of streams in etcd, and prunes the events that they cover.</summary>
/// <remarks>
/// A stream's head is the key that names its last event and snapshot. A snapshot is stored before the head refers to it, and deleted after it no longer does.
/// </remarks>
internal sealed class EtcdSnapshots(EtcdClient client, EtcdKeys keys, EtcdHeads heads)
{
    private const int PartBytes = 1 << 20;
    private const int PartsPerRead = 4;
    private const int DigestBytes = 8;

    public async Task<Snapshot?> ReadAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        EtcdSnapshotRef? missing = null;
        while (true)
        {
            if ((await heads.ReadAsync(stream, cancellationToken)).Head.Snapshot is not { } stored)
                return null;
            if (stored == missing)
                throw DamagedSnapshotError(stream, $"the snapshot at {stored.SequenceNr}, to which its head refers, is incomplete");
            if (await ReadPartsAsync(stream, stored, cancellationToken) is not { } payload)
            {
                // Either two newer snapshots have followed meanwhile, or this one is lost. Reading the head again tells which.
                missing = stored;
                continue;
            }
            var snapshot = new Snapshot(stream, stored.SequenceNr, stored.Manifest, new Hlc(stored.Hlc), payload);
            return JournalRows.SnapshotChecksum(snapshot) == stored.Crc32C
                ? snapshot
                : throw DamagedSnapshotError(stream, $"the snapshot at {stored.SequenceNr} does not match its checksum");
        }
    }

    private async Task<byte[]?> ReadPartsAsync(PersistenceId stream, EtcdSnapshotRef stored, CancellationToken cancellationToken)
    {
        using var payload = new MemoryStream();
        for (var part = 0; part < stored.Parts; part += PartsPerRead)
        {
            var count = Math.Min(PartsPerRead, stored.Parts - part);
            var response = await client.RangeAsync(new RangeRequest
            {
                Key = keys.SnapshotPart(stream, stored.SequenceNr, stored.Digest, part),
                RangeEnd = keys.SnapshotPart(stream, stored.SequenceNr, stored.Digest, part + count),
            }, cancellationToken);
            if (response.Kvs.Count != count)
                return null;
            foreach (var row in response.Kvs)
                payload.Write(row.Value.Span);
        }
        return payload.ToArray();
    }

    public async Task<bool> SaveAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        var stream = snapshot.Stream;
        var current = await heads.ReadAsync(stream, cancellationToken);
        var reference = CreateReference(snapshot);
        var isWritten = false;
        for (var attempt = 0; attempt < EtcdHeads.MaxAttempts; attempt++)
        {
            if (snapshot.SequenceNr > current.Head.Last)
                throw AppendChecks.SnapshotAhead(snapshot, current.Head.Last);
            if (snapshot.SequenceNr < current.Head.SnapshotNr)
                return false;
            if (!isWritten)
                await WritePartsAsync(snapshot, reference, cancellationToken);
            isWritten = true;
            // The previous snapshot stays until this one has a successor, because the writer may not have read this one back yet.
            var previous = current.Head.SnapshotNr == snapshot.SequenceNr ? current.Head.Previous : current.Head.SnapshotNr;
            var updated = current.Head with { Snapshot = reference, Previous = previous };
            (var done, current) = await heads.UpdateAsync(stream, current, updated, null, cancellationToken);
            if (!done && current.Head.Snapshot != reference)
                continue;
            // Sequence numbers only grow, so a late deletion removes nothing that a later head refers to.
            await DeleteAsync(keys.SnapshotsBegin(stream), keys.SnapshotsAt(stream, previous), cancellationToken);
            return true;
        }
        throw new JournalException($"save snapshot of {stream}", $"it conflicted with other writers {EtcdHeads.MaxAttempts} times", isTransient: true);
    }

    public async Task<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken)
    {
        var snapshot = replacement.Snapshot;
        var (stream, last) = (snapshot.Stream, snapshot.SequenceNr);
        var current = await heads.ReadAsync(stream, cancellationToken);
        if (!replacement.Expects(current.Head.ToStreamHead(stream)))
            return false;
        var reference = CreateReference(snapshot);
        await WritePartsAsync(snapshot, reference, cancellationToken);
        var updated = EtcdRecords.Advance(EtcdHead.Empty, stream, last, replacement.Commit) with { Pruned = last, Snapshot = reference };
        // Watches see commit keys but not the head, so an empty commit tells them of the replacement.
        var marker = EtcdRequests.Put(keys.Commit(stream, last), EtcdRecords.EncodeEmpty(replacement.Commit, last));
        var (_, latest) = await heads.UpdateAsync(stream, current, updated, marker, cancellationToken);
        if (latest.Head != updated)
            return false;
        await DeleteAsync(keys.CommitsBegin(stream), keys.Commit(stream, last + 1), cancellationToken);
        await DeleteAsync(keys.SnapshotsBegin(stream), keys.SnapshotsAt(stream, last), cancellationToken);
        return true;
    }

    private async Task WritePartsAsync(Snapshot snapshot, EtcdSnapshotRef reference, CancellationToken cancellationToken)
    {
        for (var part = 0; part < reference.Parts; part++)
        {
            var bytes = snapshot.Payload.Slice(part * PartBytes, Math.Min(PartBytes, snapshot.Payload.Length - part * PartBytes));
            var key = keys.SnapshotPart(snapshot.Stream, snapshot.SequenceNr, reference.Digest, part);
            await client.TxnAsync(new TxnRequest { Success = { EtcdRequests.Put(key, bytes) } }, cancellationToken);
        }
    }

    public async Task<bool> PruneAsync(PersistenceId stream, long through, CancellationToken cancellationToken)
    {
        var current = await heads.ReadAsync(stream, cancellationToken);
        for (var attempt = 0; attempt < EtcdHeads.MaxAttempts; attempt++)
        {
            if (current.Head.SnapshotNr < through)
                throw AppendChecks.PruneWithoutSnapshot(stream, through, current.Head.SnapshotNr);
            var done = current.Head.Pruned >= through;
            if (!done)
                (done, current) = await heads.UpdateAsync(stream, current, current.Head with { Pruned = through }, null, cancellationToken);
            if (!done && current.Head.Pruned < through)
                continue;
            // The commit with the last pruned event may also hold later ones, and then stays.
            await DeleteAsync(keys.CommitsBegin(stream), keys.Commit(stream, through + 1), cancellationToken);
            return true;
        }
        throw new JournalException($"prune {stream}", $"it conflicted with other writers {EtcdHeads.MaxAttempts} times", isTransient: true);
    }

    private Task<TxnResponse> DeleteAsync(ByteString from, ByteString end, CancellationToken cancellationToken) => client.TxnAsync(
        new TxnRequest { Success = { EtcdRequests.Delete(from, end) } }, cancellationToken);

    private static EtcdSnapshotRef CreateReference(Snapshot snapshot)
    {
        var digest = Convert.ToHexStringLower(SHA256.HashData(snapshot.Payload.Span).AsSpan(0, DigestBytes));
        var parts = Math.Max(1, (snapshot.Payload.Length + PartBytes - 1) / PartBytes);
        return new EtcdSnapshotRef(snapshot.SequenceNr, snapshot.Manifest, snapshot.Hlc.Bits, JournalRows.SnapshotChecksum(snapshot), digest, parts);
    }

    private static JournalException DamagedSnapshotError(PersistenceId stream, string message) =>
        new($"read snapshot of {stream}", message, isTransient: false) { IsIncomplete = true };
}
