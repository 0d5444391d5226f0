using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;

namespace Fabric.Agent.Endpoints;

/// <summary>Collects the status of the agent's components; created and used on the event loop.</summary>
/// <param name="readiness">Whether ADD can be served.</param>
/// <param name="sources">The features' status sources.</param>
/// <param name="remoting">Null if remoting is off.</param>
internal sealed class NodeView(
    AgentIdentity identity, NodeProjection projection, Reconciler reconciler, GatewayReconciler gateway, ISwitch ovs, EntityHost host,
    Func<Readiness> readiness, UnderlayWatch underlay, ClusterLink cluster, IEnumerable<IStatusSource> sources, TimeProvider time,
        AgentRemoting? remoting = null)
    : INodeView
{
    private readonly IStatusSource[] _sources = [.. sources];

    public ChangeSignal ClusterChanges => cluster.Changes;

    public AgentStatus Read() => ReadSummary() with { ProgrammedFlows = [.. reconciler.Programmed.All], Actors = host.Entities() };

    /// <summary>Reads the status without flows and actors, of which there are thousands.</summary>
    public AgentStatus ReadSummary() => _sources.Aggregate(
        new AgentStatus(
            time.GetUtcNow(), identity, readiness(), projection.State, ovs.IsConnected, reconciler.IsInSync, ovs.Version, reconciler.ReconciledOrdering,
            [], ovs.BfdSessions, [], host.Restarts, cluster.Read())
        {
            UnderlayFault = underlay.Fault,
            Refusals = reconciler.Refusals,
            ForeignRoutesWarning = gateway.ForeignRoutesWarning,
            Remoting = remoting?.Read(),
        }.WithConditions(projection.RepeatLimiter.Faults),
        (status, source) => source.AddTo(status));
}

/// <summary>The endpoints' read-only view of the node.</summary>
public interface INodeView
{
    /// <summary>Called on the event loop; copies references only, because the loop waits meanwhile.</summary>
    AgentStatus Read();

    /// <summary>Raised when members, pod CIDRs or the connection to the store may have changed. Any thread.</summary>
    ChangeSignal ClusterChanges { get; }
}
