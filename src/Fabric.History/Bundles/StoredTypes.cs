using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The JSON types of all events and snapshots in a node's journals, by manifest.</summary>
internal static class StoredTypes
{
    private static readonly Dictionary<string, JsonTypeInfo> s_byManifest = Collect().DistinctBy(stored => stored.Manifest).ToDictionary();

    /// <returns>Null for a manifest that this version does not know.</returns>
    public static JsonTypeInfo? Find(string manifest) => s_byManifest.GetValueOrDefault(manifest);

    /// <summary>The type of a feature's property in the snapshot of a node's state.</summary>
    public static JsonTypeInfo? FindSlice(string name) =>
        InstalledFeatures.Of<IStateSlice>().FirstOrDefault(slice => slice.SnapshotProperty?.Name == name)?.SnapshotProperty?.Type;

    private static IEnumerable<(string Manifest, JsonTypeInfo Json)> Collect()
    {
        var features = InstalledFeatures.Of<FeatureEvents>();
        EventCatalog[] catalogs = [NodeEvents.Catalog, ClusterEvents.Catalog, .. features.Select(feature => feature.SeparateCatalog).OfType<EventCatalog>()];
        return
        [
            .. catalogs.SelectMany(catalog => catalog.Declarations, (_, e) => (e.Manifest, e.Json)),
            (NodeStateSnapshot.Manifest, NodeStateJson.Default.NodeState), FollowedStreams.Membership.SnapshotFormat,
            new Port().SnapshotContract(), new AddressPool().SnapshotContract(), new Bridge().SnapshotContract(), new Tunnel().SnapshotContract(),
            new NodeNetworks().SnapshotContract(),
            new FlowRecorder().SnapshotContract(), new AgentLifecycle().SnapshotContract(), new ClusterObserver().SnapshotContract(),
            .. features.SelectMany(feature => feature.Snapshots),
        ];
    }
}
