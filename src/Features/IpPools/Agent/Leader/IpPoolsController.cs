using Fabric.Actors;
using Fabric.Cluster;

namespace Fabric.IpPools.Agent;

/// <summary>Runs the leader's controllers of pools and claims, which share one stream.</summary>
internal sealed class IpPoolsController(LeaderTerm term, PoolController pools, ClaimController claims) : ISingletonController, IRangeOwner
{
    private readonly ClusterEntity<Allocations> _allocator = term.Entities.Get(IpAllocator.Stream);

    public ClusterEntity Entity => _allocator;

    public IEnumerable<UsedRange> Ranges => PoolRules.RangesOf(_allocator.State.Pools.Values);

    public Task WatchAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [pools.WatchAsync(token), claims.WatchAsync(token)], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken) =>
        LeaderTerm.MinDelay(await pools.ReconcileAsync(this, claims.WaitingFor, cancellationToken), await claims.ReconcileAsync(cancellationToken));
}
