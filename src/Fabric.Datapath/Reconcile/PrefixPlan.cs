using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Plans a flow source's flows for the peers' routed prefixes (pod addresses outside their pod CIDRs). A change computes only the flows of the prefixes
/// that have moved.
/// </summary>
/// <typeparam name="TPath">The flow source's own input for a peer. If it changes, all of that peer's flows are recomputed.</typeparam>
/// <param name="source">The name of the flow source: the component that these flows are planned for.</param>
public sealed class PrefixPlan<TPath>(string source, Func<Peer, TPath, Cidr, IEnumerable<Flow>> flowsOf)
    where TPath : struct, IEquatable<TPath>
{
    private readonly Dictionary<NodeName, PlannedPeer> _peers = [];
    private (object? Prefixes, object? Tunnels, object? Paths) _lastInputs;

    /// <param name="paths">The immutable input of <paramref name="pathOf"/>.</param>
    public Plan Update<TPaths>(Plan plan, NodeState state, TPaths paths, Func<TPaths, TunnelEvent.TunnelOpened, TPath> pathOf)
        where TPaths : class
    {
        var prefixes = state.Prefixes;
        if (ReferenceEquals(_lastInputs.Prefixes, prefixes) && ReferenceEquals(_lastInputs.Tunnels, state.Tunnels) && ReferenceEquals(_lastInputs.Paths, paths))
            return plan;
        _lastInputs = (prefixes, state.Tunnels, paths);
        foreach (var node in prefixes.Nodes.Union(_peers.Keys).ToList())
        {
            // A tunnel with a key of its own goes to a node that runs another CNI plugin. Such a peer gets no flows here.
            if (state.Tunnels.GetValueOrDefault(node) is { Key: null } tunnel && prefixes.ForNode(node) is { IsEmpty: false } peerPrefixes)
                plan = PlanPeer(plan, tunnel, pathOf(paths, tunnel), peerPrefixes);
            else if (_peers.Remove(node))
                plan = plan.Remove(OwnerOf(node));
        }
        return plan;
    }

    // One owner for each peer and not for each prefix, because every pass of the reconciler visits all owners.
    private PersistenceId OwnerOf(NodeName node) => new(FlowPlan.PrefixesKind, $"{source}/{node}");

    private Plan PlanPeer(Plan plan, TunnelEvent.TunnelOpened tunnel, TPath path, ImmutableSortedSet<Cidr> prefixes)
    {
        var cached = _peers.GetValueOrDefault(tunnel.Peer) is { } last && ReferenceEquals(last.Tunnel, tunnel) && last.Path.Equals(path) ? last : null;
        if (ReferenceEquals(cached?.Prefixes, prefixes))
            return plan;
        var peer = new Peer { Vteps = tunnel.Vteps, PodCidrs = tunnel.PodCidrs, OwnerId = FlowPlan.OwnerIdOf(Tunnel.Id(tunnel.Peer)) };
        var flows = prefixes.ToDictionary(
            prefix => prefix, prefix => cached?.Flows.GetValueOrDefault(prefix) ?? [.. flowsOf(peer, path, prefix).Select(PlannedFlow.Of)]);
        _peers[tunnel.Peer] = new PlannedPeer(tunnel, path, prefixes, flows);
        return plan.SetItem(OwnerOf(tunnel.Peer), [.. prefixes.SelectMany(prefix => flows[prefix])]);
    }

    private sealed record PlannedPeer(TunnelEvent.TunnelOpened Tunnel, TPath Path, ImmutableSortedSet<Cidr> Prefixes, Dictionary<Cidr, PlannedFlow[]> Flows);
}
