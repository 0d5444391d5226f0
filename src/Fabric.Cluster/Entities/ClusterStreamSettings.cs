using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The event catalog, snapshot interval and retention of the cluster's streams.</summary>
/// <param name="Catalog">The event types of this release; other releases may differ.</param>
/// <param name="SnapshotEvery">The number of events after which a snapshot is stored.</param>
/// <param name="KeepEvents">How many events before a snapshot are retained, so that a slightly lagging watcher needs no snapshot.</param>
public sealed record ClusterStreamSettings(EventCatalog Catalog, int SnapshotEvery, int KeepEvents)
{
    public static ClusterStreamSettings Default { get; } = new(ClusterEvents.Catalog, 1_000, 4_000);
}
