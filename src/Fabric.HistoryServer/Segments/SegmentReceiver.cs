using System.Net;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Stores uploaded segments (time slices of a node's history), and tells an agent where to resume. Any replica can take any upload.</summary>
internal sealed class SegmentReceiver(IObjectStore store, SegmentCatalog catalog, NodeIndex index, ArchiveRetention retention, TimeProvider time)
{
    /// <summary>Segments that end further in the future are rejected, because they would block their node's uploads until then.</summary>
    public static TimeSpan MaxClockSkew { get; } = TimeSpan.FromMinutes(5);

    public async Task<UploadPosition> ReadPositionAsync(NodeName node, CancellationToken cancellationToken)
    {
        var cutoff = await retention.ReadCutoffAsync(node, cancellationToken);
        if (await catalog.FindLastAsync(node, cancellationToken) is not { } id)
            return new UploadPosition(null, cutoff);
        var (exists, last) = await catalog.ReadHeaderAsync(id, cancellationToken);
        if (!exists)
            throw new ArchiveException(HttpStatusCode.Conflict, $"{id.Key} has just been merged");
        // A damaged segment can't be continued, so the agent starts a new series (an unbroken sequence of segments).
        if (last is null)
            return new UploadPosition(null, id.To > cutoff ? id.To : cutoff);
        // Any agent may ask, so omit the node's pods and addresses.
        return new UploadPosition(last with { Identity = new NodeIdentity(last.Identity.Uid, [], []), InitialTerms = [], AddedTerms = [] }, cutoff);
    }

    /// <summary>Stores a segment durably. Idempotent.</summary>
    /// <exception cref="ArchiveException">It is refused, or the storage fails.</exception>
    public async Task StoreAsync(Segment segment, CancellationToken cancellationToken)
    {
        var id = segment.Id;
        if (id.To - time.GetUtcNow() > MaxClockSkew)
            throw new ArchiveException(HttpStatusCode.BadRequest, $"the clock of {id.Node} is over {MaxClockSkew.TotalMinutes:0} minutes ahead: synchronize it");
        await retention.EnsureWithinLimitsAsync(segment, cancellationToken);
        if (id.From > id.Series && !await HasPredecessorAsync(id, cancellationToken))
            throw new ArchiveException(HttpStatusCode.Conflict, $"the segment before {id.Key} is not stored, so the upload must begin earlier");
        // Write the index first: an extra entry only costs a read, but a missing one hides the segment from searches.
        await index.AddAsync(segment.Header, indexAllPods: id.From == id.Series || id.From.UtcDateTime.TimeOfDay == TimeSpan.Zero, cancellationToken);
        await store.PutAsync(id.Key, segment.Bytes, cancellationToken);
        retention.RecordUpload(segment);
    }

    /// <summary>Whether the preceding segment is stored. If the storage was emptied or restored from a backup, the node must upload the gap again.</summary>
    private async Task<bool> HasPredecessorAsync(SegmentId id, CancellationToken cancellationToken) =>
        (await catalog.ListHourAsync(id.Node, id.From.AddMilliseconds(-1), cancellationToken)).Exists(other => id.Follows(other.Id) || other.Id.Covers(id));
}
