using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>
/// The custom resource of one event stream: its last sequence number and newest commits. Replaced by PUT with resourceVersion, never deleted.
/// </summary>
internal sealed record JournalObject(ObjectMeta Metadata, JournalSpec Spec) : IApiObject
{
    public static ResourceKind<JournalObject> Resource { get; } = new(JournalKinds.Group, JournalKinds.Version, "Journal", "journals",
        IsNamespaced: true, KubernetesJournalJson.Relaxed.JournalObject);
}

/// <param name="Last">The last event's sequence number.</param>
/// <param name="Pruned">Events up to this number count as deleted, even if they are still stored.</param>
/// <param name="Previous">
/// The snapshot before the current one, or a newer one that is still being written. Readers ignore it; the reference only keeps its objects from deletion.
/// </param>
/// <param name="Segments">In order, without gaps. The tail continues where they end.</param>
/// <param name="Tail">The newest commits, at most <see cref="JournalSizes.TailBytes"/>.</param>
/// <param name="SegmentCount">For kubectl's printer columns, which can't count a list.</param>
internal sealed record JournalSpec(
    int Format,
    string Cluster,
    string Stream,
    long Last,
    string Commit,
    uint Crc32C,
    long Pruned,
    SnapshotRef? Snapshot,
    SnapshotRef? Previous,
    ImmutableArray<SegmentRef> Segments,
    ImmutableArray<StoredCommit> Tail,
    int TailBytes,
    int SegmentCount)
{
    public const int CurrentFormat = 1;

    [JsonIgnore]
    public long SnapshotNr => Snapshot?.SequenceNr ?? 0;

    /// <summary>The number of the first event in the tail, or the one after the last if it is empty.</summary>
    [JsonIgnore]
    public long TailFirst => Tail.IsEmpty ? Last + 1 : Tail[0].First;
}

/// <summary>A reference to a segment, which is a separate object with older commits.</summary>
/// <param name="Bytes">Its size as it is stored.</param>
/// <param name="Digest">The end of its object's name (<see cref="JournalNames"/>).</param>
internal sealed record SegmentRef(long First, long Last, int Bytes, string Digest);

/// <summary>A reference to a snapshot, which is stored in separate objects.</summary>
/// <param name="Parts">The number of objects that it is split into.</param>
/// <param name="Digest">Part of their names.</param>
internal sealed record SnapshotRef(long SequenceNr, string Manifest, string Hlc, uint Crc32C, int Parts, string Digest);

/// <summary>One append, or a piece of one that is too large for one segment.</summary>
/// <param name="First">The first event's sequence number; the others follow.</param>
internal sealed record StoredCommit(string Commit, long First, ImmutableArray<StoredEvent> Events)
{
    [JsonIgnore]
    public long Last => First + Events.Length - 1;
}

/// <param name="Hlc">The hybrid logical clock, as MILLISECONDS.COUNTER. A JSON number would lose precision in parsers that use doubles.</param>
/// <param name="At">The writer's wall clock, milliseconds since 1970.</param>
/// <param name="Cause">The causing event: its sequence number, a space, and its stream.</param>
/// <param name="Object">Kind, namespace, name, uid and resource version.</param>
/// <param name="Json">The event's JSON as text, byte for byte. Null: it is in <paramref name="Base64"/>.</param>
internal sealed record StoredEvent(
    string Hlc,
    long At,
    string Manifest,
    uint Crc32C,
    string? Correlation,
    string? Cause,
    ImmutableArray<string>? Object,
    string? Json,
    string? Base64);
