using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The events of a node's evidence journal. Released declarations must not change; see <see cref="EventCatalog"/>.</summary>
public sealed class EvidenceEvents : FeatureEvents
{
    public const string Kind = "evidence";

    /// <summary>A snapshot is stored as the event that would build it from the empty state.</summary>
    public const string SnapshotManifest = "evidence-state/1";

    public override string StreamKind => Kind;

    public override EventCatalog SeparateCatalog =>
        field ??= new EventCatalog.Builder().Add("evidence-recorded/1", EvidenceJson.Default.EvidenceRecorded).Build();

    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [(SnapshotManifest, EvidenceJson.Default.EvidenceRecorded), new FeatureRecorder(Kind).SnapshotContract()];
}
