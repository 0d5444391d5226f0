using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Remoting;

namespace Fabric.Node.Endpoints;

/// <summary>Reads the agent's parts; made and used on the event loop.</summary>
/// <param name="readiness">Whether ADD can be served.</param>
/// <param name="sources">What features have to say.</param>
/// <param name="remoting">Null if this agent takes no part in the cluster of agents.</param>
internal sealed class NodeView(AgentIdentity identity, NodeFold fold, Reconciler reconciler, GatewayKeeper gateway, OvsSwitch ovs, EntityHost host,
    Func<Readiness> readiness, UnderlayWatch underlay, ClusterLink cluster, IEnumerable<IFactSource> sources, TimeProvider time, AgentRemoting? remoting = null)
    : INodeView
{
    private readonly IFactSource[] _sources = [.. sources];

    private (NodeState State, PolicyCounters Counters)? _counters;

    public async Task<PolicyCounts?> CountPoliciesAsync(NodeState state, bool onlyDrops, CancellationToken cancellationToken)
    {
        try
        {
            var counters = CountersFor(state);
            var flows = await Task.WhenAll(counters.Tables(onlyDrops).Select(table => ovs.CountFlowsAsync(table, cancellationToken)));
            return counters.Read(flows.SelectMany(f => f));
        }
        catch (SwitchException)
        {
            // The rules are known without it.
            return null;
        }
    }

    /// <summary>They follow from all rules and pods, and between two scrapes of the metrics these are the same as a rule.</summary>
    private PolicyCounters CountersFor(NodeState state)
    {
        if (_counters is not { State: var before } || !ReferenceEquals(before.Policies, state.Policies) || !ReferenceEquals(before.Ports, state.Ports)
            || !ReferenceEquals(before.Networks, state.Networks) || !ReferenceEquals(before.Bridge.Configured, state.Bridge.Configured))
            _counters = (state, PolicyCounters.Of(state));
        return _counters.Value.Counters;
    }

    public ChangeSignal ClusterChanges => cluster.Changes;

    public NodeFacts Read() => ReadBriefly() with { Programmed = [.. reconciler.Programmed.All], Actors = host.Entities() };

    /// <summary>Leaves out flows and actors, of which there are thousands.</summary>
    public NodeFacts ReadBriefly() => _sources.Aggregate(
        new NodeFacts(time.GetUtcNow(), identity, readiness(), fold.State, ovs.IsConnected, reconciler.IsInStep, ovs.Version, reconciler.ReconciledOrdering,
            [], ovs.Paths, [], host.Restarts, cluster.Read())
        {
            UnderlayFault = underlay.Fault,
            Refusals = reconciler.Refusals,
            OthersRoutes = gateway.OthersRoutes,
            Remoting = remoting?.Read(),
        },
        (facts, source) => source.AddTo(facts));
}

/// <summary>Gives the endpoints what they may know of the node.</summary>
public interface INodeView
{
    /// <summary>Called on the event loop; copies references only, because the loop waits meanwhile.</summary>
    NodeFacts Read();

    /// <summary>Raised when members, pod CIDRs or the connection to the store may have changed. Any thread.</summary>
    ChangeSignal ClusterChanges { get; }

    /// <summary>What Open vSwitch has counted on the flows of policies; null while it does not answer. Called on the event loop.</summary>
    /// <param name="onlyDrops">Leave out rules that let packets through, which costs less.</param>
    Task<PolicyCounts?> CountPoliciesAsync(NodeState state, bool onlyDrops, CancellationToken cancellationToken) =>
        Task.FromResult<PolicyCounts?>(null);
}
