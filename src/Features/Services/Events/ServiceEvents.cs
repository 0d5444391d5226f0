using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>The events of a node's Services journal. Released declarations must not change; see <see cref="EventCatalog"/>.</summary>
public sealed class ServiceEvents : FeatureEvents
{
    public static EventCatalog Catalog { get; } = new EventCatalog.Builder()
        .Add("services-changed/1", ServicesJson.Default.ServicesChanged)
        .Build();

    public override string StreamKind => Kind;

    public override EventCatalog SeparateCatalog => Catalog;

    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [(ServiceStateSnapshot.Manifest, ServiceStateJson.Default.ServiceState), new FeatureRecorder(Kind).SnapshotContract()];

    public const string Kind = "services";

    /// <summary>The only stream of that journal: <c>services/NODE</c>. The Service flows are derived from it.</summary>
    public static PersistenceId Stream(NodeName node) => new(Kind, node.Value);
}
