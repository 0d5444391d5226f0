using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Contracts;

/// <summary>Agents that have nothing but actors for the cluster's entities, made on the current loop.</summary>
public static class ClusterActors
{
    /// <summary>An agent's own entities: there are none.</summary>
    public static EntityHost StartHost(TimeProvider time) => new(
        new HostOptions { Writer = "test", Incarnation = 1 }, TallyEvents.Catalog, new HlcClock(time, default), time, new RecordingObserver());

    /// <summary>The actors of an agent that is asked for something, as an operator's node is.</summary>
    /// <param name="node">The agent's name; two agents of one name must not write at a time.</param>
    public static ClusterEntities Start(IClusterStore store, TimeProvider time, string node, ClusterStreamSettings? rules = null, long incarnation = 1,
        Func<bool>? mayRetry = null, string cluster = "test") =>
        new(StartHost(time), ClusterEntities.Operations, store, cluster, rules ?? ClusterStreamSettings.Default,
            new NodeRef(new NodeName(node), $"uid-{node}"), incarnation, mayRetry);
}
