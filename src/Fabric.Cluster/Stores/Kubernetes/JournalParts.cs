using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>
/// Older commits that were moved out of a stream's Journal object. A segment is immutable, and exists for at least as long as a Journal refers to it.
/// </summary>
internal sealed record JournalSegmentObject(ObjectMeta Metadata, JournalSegmentSpec Spec) : IApiObject
{
    public static ResourceKind<JournalSegmentObject> Resource { get; } = new(JournalKinds.Group, JournalKinds.Version, "JournalSegment",
        JournalKinds.Segments, IsNamespaced: true, KubernetesJournalJson.Relaxed.JournalSegmentObject);
}

/// <param name="After">
/// The journal's resourceVersion when this segment was written; 0 if there was no journal. If the journal now has another version and does not refer to
/// this segment, it never will (docs/decisions/0015-journal-on-kubernetes.md).
/// </param>
internal sealed record JournalSegmentSpec(
    int Format, string Cluster, string Stream, long First, long Last, string After, ImmutableArray<StoredCommit> Commits);

/// <summary>One part of a snapshot. Never changed.</summary>
internal sealed record JournalSnapshotObject(ObjectMeta Metadata, JournalSnapshotSpec Spec) : IApiObject
{
    public static ResourceKind<JournalSnapshotObject> Resource { get; } = new(JournalKinds.Group, JournalKinds.Version, "JournalSnapshot",
        JournalKinds.Snapshots, IsNamespaced: true, KubernetesJournalJson.Relaxed.JournalSnapshotObject);
}

/// <param name="After">The journal's resourceVersion when this part was written, as for a segment.</param>
/// <param name="Part">The zero-based index.</param>
/// <param name="Text">The part's bytes as text. Null: they are in <paramref name="Base64"/>.</param>
internal sealed record JournalSnapshotSpec(int Format, string Cluster, string Stream, long SequenceNr, string After, int Part, int Parts,
    string? Text, string? Base64);

/// <summary>The fields of a segment or snapshot part that garbage collection needs.</summary>
internal sealed record JournalPartObject(ObjectMeta Metadata, JournalPartSpec Spec) : IApiObject
{
    public static ImmutableArray<ResourceKind<JournalPartObject>> Resources { get; } =
        [Resource("JournalSegment", JournalKinds.Segments), Resource("JournalSnapshot", JournalKinds.Snapshots)];

    public static ResourceKind<JournalPartObject> Segment => Resources[0];

    public static ResourceKind<JournalPartObject> Snapshot => Resources[1];

    private static ResourceKind<JournalPartObject> Resource(string kind, string plural) =>
        new(JournalKinds.Group, JournalKinds.Version, kind, plural, IsNamespaced: true, KubernetesJournalJson.Relaxed.JournalPartObject);
}

internal sealed record JournalPartSpec(string Stream, string After);

internal static class JournalKinds
{
    public const string Group = "fabric.cni.dev";
    public const string Version = "v1alpha1";
    public const string Segments = "journalsegments";
    public const string Snapshots = "journalsnapshots";
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(JournalObject))]
[JsonSerializable(typeof(JournalSegmentObject))]
[JsonSerializable(typeof(JournalSnapshotObject))]
[JsonSerializable(typeof(JournalPartObject))]
[JsonSerializable(typeof(StoredCommit))]
internal sealed partial class KubernetesJournalJson : JsonSerializerContext
{
    /// <summary>Avoids Unicode escapes for quotes and non-ASCII characters, which would make a commit up to six times as large on the wire.</summary>
    public static KubernetesJournalJson Relaxed { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new KubernetesTimeConverter() },
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
