using Fabric.Agent.Cluster;
using Fabric.Datapath.Reconcile;

namespace Fabric.Diagnosis.Agent;

/// <summary>This node's progress in joining the pod network.</summary>
/// <param name="HasMesh">Whether the journal has the tunnels to all peers.</param>
/// <param name="IsProgramming">Whether the flows up to a journal position are still being installed. False while Open vSwitch is down.</param>
internal sealed record JoinProgress(Func<bool> HasMesh, Func<long, bool> IsProgramming)
{
    public static JoinProgress Of(ClusterLink cluster, Reconciler reconciler) =>
        new(() => cluster.HasSynced, ordering => reconciler.Fault is null && reconciler.ReconciledOrdering < ordering);
}
