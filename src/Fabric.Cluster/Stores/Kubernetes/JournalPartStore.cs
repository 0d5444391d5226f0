using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Stores the parts of an event stream that don't fit in its main Kubernetes object (the journal): older commits and snapshot chunks.</summary>
/// <remarks>Older commits are grouped in segments. Each part records the journal version that it was written for, and has its digest in its name.</remarks>
internal sealed class JournalPartStore(IKubernetesApi api, JournalNames names)
{
    private const int PartsPerPage = 20;
    private const int PartBytes = 512 << 10;

    /// <returns>Null if the segment does not exist.</returns>
    public async Task<ImmutableArray<StoredCommit>?> ReadSegmentAsync(
        PersistenceId stream, SegmentRef segment, CancellationToken cancellationToken)
    {
        try
        {
            var name = names.Segment(stream, segment);
            var stored = await api.GetAsync(JournalSegmentObject.Resource, names.Namespace, name, cancellationToken);
            var spec = stored.Spec;
            return spec.Stream == stream.Value && spec.Cluster == names.Cluster && spec.First == segment.First && spec.Last == segment.Last
                ? spec.Commits
                : throw new JournalException($"read {stream}", $"the segment {name} does not match its journal", isTransient: false);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }

    /// <param name="journalVersion">The version of the journal that it is written for.</param>
    public async Task<SegmentRef> WriteSegmentAsync(
        PersistenceId stream, string journalVersion, ImmutableArray<StoredCommit> commits, int bytes, CancellationToken cancellationToken)
    {
        var spec = new JournalSegmentSpec(
            JournalSpec.CurrentFormat, names.Cluster, stream.Value, commits[0].First, commits[^1].Last, journalVersion, commits);
        var unnamed = new JournalSegmentObject(new ObjectMeta(), spec);
        var digest = JournalNames.Digest(JsonSerializer.SerializeToUtf8Bytes(unnamed, JournalSegmentObject.Resource.Json));
        var reference = new SegmentRef(spec.First, spec.Last, bytes, digest);
        var segment = unnamed with { Metadata = names.PartMeta(stream, names.Segment(stream, reference)) };
        await CreateAsync(JournalSegmentObject.Resource, segment, cancellationToken);
        return reference;
    }

    /// <returns>Null if a part is missing.</returns>
    public async Task<byte[]?> ReadSnapshotAsync(PersistenceId stream, SnapshotRef stored, CancellationToken cancellationToken)
    {
        using var payload = new MemoryStream();
        try
        {
            for (var part = 0; part < stored.Parts; part++)
            {
                var name = names.SnapshotPart(stream, stored, part);
                var spec = (await api.GetAsync(JournalSnapshotObject.Resource, names.Namespace, name, cancellationToken)).Spec;
                payload.Write(JournalRecords.DecodePayload(spec.Text, spec.Base64));
            }
            return payload.ToArray();
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
        catch (FormatException e)
        {
            throw new JournalException(
                $"read snapshot of {stream}", $"a part of the snapshot at {stored.SequenceNr} can't be read: {e.Message}", isTransient: false);
        }
    }

    /// <param name="journalVersion">The version of the journal that it is written for.</param>
    public SnapshotParts Split(Snapshot snapshot, string journalVersion)
    {
        var pieces = SplitPayload(snapshot.Payload);
        ImmutableArray<JournalSnapshotSpec> specs =
        [
            .. pieces.Select((piece, i) =>
            {
                var (text, base64) = JournalRecords.EncodePayload(piece.Span);
                return new JournalSnapshotSpec(JournalSpec.CurrentFormat, names.Cluster, snapshot.Stream.Value, snapshot.SequenceNr, journalVersion, i,
                    pieces.Length, text, base64);
            }),
        ];
        var digest = JournalNames.Digest([.. specs.SelectMany(spec => JsonSerializer.SerializeToUtf8Bytes(
            new JournalSnapshotObject(new ObjectMeta(), spec), JournalSnapshotObject.Resource.Json))]);
        var reference = new SnapshotRef(snapshot.SequenceNr, snapshot.Manifest, snapshot.Hlc.ToString(),
            JournalRows.SnapshotChecksum(snapshot), specs.Length, digest);
        return new SnapshotParts(snapshot.Stream, journalVersion, reference, specs);
    }

    public async Task<SnapshotRef> WriteSnapshotAsync(SnapshotParts snapshot, CancellationToken cancellationToken)
    {
        var reference = snapshot.Reference;
        foreach (var spec in snapshot.Specs)
        {
            var metadata = names.PartMeta(snapshot.Stream, names.SnapshotPart(snapshot.Stream, reference, spec.Part));
            await CreateAsync(JournalSnapshotObject.Resource, new JournalSnapshotObject(metadata, spec), cancellationToken);
        }
        return reference;
    }

    /// <summary>Splits a payload into one or more parts of at most <see cref="PartBytes"/>, without splitting a UTF-8 character.</summary>
    private static ImmutableArray<ReadOnlyMemory<byte>> SplitPayload(ReadOnlyMemory<byte> payload)
    {
        const int MaxUtf8Length = 4;
        var pieces = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
        while (payload.Length > PartBytes)
        {
            var end = PartBytes;
            while (end > PartBytes - MaxUtf8Length && (payload.Span[end] & 0xC0) == 0x80)
                end--;
            pieces.Add(payload[..end]);
            payload = payload[end..];
        }
        pieces.Add(payload);
        return pieces.ToImmutable();
    }

    /// <summary>Lists all parts of a stream.</summary>
    public async Task<List<(ResourceKind<JournalPartObject> Kind, JournalPartObject Part)>> ListAsync(
        PersistenceId stream, CancellationToken cancellationToken)
    {
        var found = new List<(ResourceKind<JournalPartObject> Kind, JournalPartObject Part)>();
        foreach (var kind in JournalPartObject.Resources)
        {
            await foreach (var part in api.ListAllAsync(kind, names.PartsOf(stream), PartsPerPage, cancellationToken))
                found.Add((kind, part));
        }
        return found;
    }

    /// <param name="uid">A precondition; null deletes by name alone.</param>
    public Task DeleteAsync(ResourceKind<JournalPartObject> kind, string name, string? uid, CancellationToken cancellationToken) =>
        api.DeleteAsync(kind, names.Namespace, name, uid is null ? null : new DeletePreconditions(uid), cancellationToken);

    /// <summary>Creates a part, and returns only if it definitely exists, because the journal that refers to it is written next.</summary>
    private async Task CreateAsync<T>(ResourceKind<T> kind, T part, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        try
        {
            await api.CreateAsync(kind, part, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            // An earlier attempt wrote the part. An object of this name has this content, because the name contains the content's digest.
            if (!await ExistsUndeletedAsync(kind, part.Metadata.Name!, cancellationToken))
                throw;
        }
    }

    private async Task<bool> ExistsUndeletedAsync<T>(ResourceKind<T> kind, string name, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        try
        {
            return (await api.GetAsync(kind, names.Namespace, name, cancellationToken)).Metadata.DeletionTimestamp is null;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return false;
        }
    }
}

/// <summary>A snapshot that is ready to be written.</summary>
internal sealed record SnapshotParts(PersistenceId Stream, string JournalVersion, SnapshotRef Reference, ImmutableArray<JournalSnapshotSpec> Specs);
