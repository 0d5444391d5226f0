using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A feature's stream in the cluster store. Each cluster has one of its entity's kind.</summary>
/// <param name="IsShared">Whether other agents than the singletons' holder write it too. The holder then watches it.</param>
/// <param name="MinEventLevel">The level of the release that added it. No earlier one reads it, so it need not wait until that upgrade is final.</param>
public sealed record ClusterStream<TState>(IReplicatedEntity<TState> Entity, bool IsShared, int MinEventLevel = 0)
    where TState : class
{
    public PersistenceId Id(string cluster) => new(Entity.Kind, cluster);
}
