using Fabric.Cluster;

namespace Fabric.VirtualIps.Agent;

/// <summary>The ranges of the AddressPools, and the virtual IPs that have outlived their pool's range.</summary>
internal sealed class VirtualIpRanges(ClusterEntities entities) : IRangeOwner
{
    private readonly ClusterEntity<ClusterAddresses.State> _addresses = entities.Get(ClusterAddresses.Stream);

    public ClusterEntity Entity => _addresses;

    public IEnumerable<UsedRange> Ranges => PoolRanges.Concat(AddressesOutsidePools);

    private IEnumerable<UsedRange> PoolRanges =>
        _addresses.State.Pools.SelectMany(pool => pool.Value, (pool, range) => new UsedRange(range, $"{range}", $"a range of AddressPool {pool.Key}"));

    private IEnumerable<UsedRange> AddressesOutsidePools =>
        from entry in _addresses.State.Allocations
        let allocation = entry.Value[0]
        where !_addresses.State.Pools.GetValueOrDefault(allocation.Pool, []).Any(range => range.Contains(entry.Key))
        select UsedRange.Of(entry.Key, $"the address of {allocation.Owner}");
}
