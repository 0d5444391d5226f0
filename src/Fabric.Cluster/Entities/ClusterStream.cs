using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A feature's stream in the cluster store. A cluster has one stream for each entity kind.</summary>
/// <param name="IsShared">Whether agents other than the leader write it too. The leader then watches it.</param>
public sealed record ClusterStream<TState>(IReplicatedEntity<TState> Entity, bool IsShared)
    where TState : class
{
    public PersistenceId Id(string cluster) => new(Entity.Kind, cluster);
}
