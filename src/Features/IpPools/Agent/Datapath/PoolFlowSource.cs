using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;

namespace Fabric.IpPools.Agent;

/// <summary>Builds an inbound and an outbound tunnel flow for each PodIPPool block and fixed pod address on another node.</summary>
internal sealed class PoolFlowSource : IFlowSource
{
    private NetworkParameters? _network;
    private PrefixPlan<bool>? _prefixes;

    public static CauseRule Causes { get; } = new(IpPoolsChanged.StreamKind, [FlowPlan.PrefixesKind], (_, _) => []);

    public void Start(NodeState state, NetworkParameters network, bool hasMeters) => (_network, _prefixes) = (network, null);

    public Plan Update(Plan plan, NodeState state)
    {
        if (state.Agent is not { } agent)
            return plan;
        _prefixes ??= NewPlan(_network!, new Cookie(IpPoolsFeature.FlowKind, FlowPlan.OwnerIdOf(IpPoolsChanged.Stream(agent.Node))));
        return _prefixes.Update(plan, state, _network!, static (_, _) => true);
    }

    private static PrefixPlan<bool> NewPlan(NetworkParameters network, Cookie cookie) =>
        new("tunnel", (peer, _, prefix) => [.. PeerFlows.IngressFlows(network, peer, prefix, cookie), .. PeerFlows.EgressFlows(network, peer, prefix, cookie)]);
}
