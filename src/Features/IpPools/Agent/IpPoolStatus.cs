using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The pools in <c>fabric status</c> and in the metrics.</summary>
internal sealed class IpPoolStatus(
    AllocationFollower cluster, RouteRecorder routes, PoolReconciler reconciler, PoolSelector selector, PoolBlockManager blocks, NodeParameters node)
    : IStatusSource, IMetricSource
{
    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(
        routes.Fault is { } stale ? $"the routes of PodIPPools are not up to date: {stale}" : null,
        reconciler.Fault is { } failure ? $"this node's blocks and claims of PodIPPools can't be updated: {failure}" : null)
        with { ExtensiblePools = [.. status.ExtensiblePools, .. Overflowing(status.State)] };

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        // Only the leader reports, because each series would otherwise repeat for every node.
        var state = (status.Cluster is { IsLeader: true } ? cluster.State : null) ?? Allocations.Empty;
        var usageOf = PoolUsage.CreateLookup(state);
        metrics.Set("fabric_ip_pool_allocations", "Blocks of each PodIPPool, or addresses of a Persistent one, by state: used or free. Only on the leader.",
            ["pool", "family", "state"], state.Pools.Values.SelectMany(pool => usageOf(pool).SelectMany(usage =>
                new (string[], double)[] { ([pool.Name, usage.Family, "used"], usage.Used), ([pool.Name, usage.Family, "free"], usage.Free) })));
        metrics.Set("fabric_ip_claims", "PodIPClaims of each pool by state: bound to a pod, or only reserved. Only on the leader.", ["pool", "state"],
            state.Claims.Values.CountBy(claim => (claim.Pool, State: claim.Binding is null ? "reserved" : "bound"))
                .Select(count => (new[] { count.Key.Pool, count.Key.State }, (double)count.Value)));
        return Task.CompletedTask;
    }

    /// <summary>The node's pod CIDRs for most of whose pods an overflow pool has room. A pool for one team does not help a node that others fill.</summary>
    private IEnumerable<PersistenceId> Overflowing(NodeState state)
    {
        foreach (var cidr in state.IpPools.Pools.Any(pool => pool.Selection.Overflow) ? state.PodCidrs : [])
        {
            var id = AddressPool.Id(node.Network, cidr.IsV6);
            var withRoom = state.IpPools.Pools.Where(pool => pool.Selection.Overflow && pool.Families().Contains(cidr.IsV6) && blocks.HasRoom(pool, cidr.IsV6))
                .Select(pool => pool.Name).ToHashSet(StringComparer.Ordinal);
            var pods = state.Ports.Values.Where(port => port.Request?.Pools.Contains(id) == true).Select(port => port.Request!.Pod).ToList();
            if (pods.Count(pod => pod is not null && selector.OverflowPoolsOf(pod).Any(pool => withRoom.Contains(pool.Name))) * 2 > pods.Count)
                yield return id;
        }
    }
}
