using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>The events of a node's DNS journal. Released declarations must not change; see <see cref="EventCatalog"/>.</summary>
public sealed class DnsEvents : FeatureEvents
{
    /// <summary>The kind of that journal's only stream, <c>dns/NODE</c>.</summary>
    public const string Kind = "dns";

    /// <summary>A snapshot is stored as the event that would build it from the empty state.</summary>
    public const string SnapshotManifest = "dns-answers/1";

    public static EventCatalog Catalog { get; } = new EventCatalog.Builder().Add("dns-answers-changed/1", DnsJson.Default.DnsAnswersChanged).Build();

    public override string StreamKind => Kind;

    public override EventCatalog SeparateCatalog => Catalog;

    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [(SnapshotManifest, DnsJson.Default.DnsAnswersChanged), new FeatureRecorder(Kind).SnapshotContract()];
}
