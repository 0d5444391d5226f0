using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>How much of one IP family of a pool is in use, counted in blocks or, in a Persistent pool, in addresses.</summary>
internal sealed record PoolUsage(bool IsV6, long Used, long Total)
{
    public string Family => IsV6 ? "IPv6" : "IPv4";

    public long Free => Total - Used;

    /// <summary>Counts all pools in one pass over the blocks and claims.</summary>
    public static Func<IpPool, ImmutableArray<PoolUsage>> CreateLookup(Allocations state)
    {
        var used = state.Claims.Values.SelectMany(claim => claim.Addresses, (claim, address) => (claim.Pool, address.IsV6))
            .Concat(state.Blocks.Select(block => (block.Value.Pool, block.Key.IsV6))).CountBy(key => key).ToDictionary();
        return pool =>
        [
            .. from isV6 in pool.Families()
               let quarantined = state.Quarantined.Keys.Count(block => block.IsV6 == isV6 && pool.SubnetOf(block.Network) is not null)
               select new PoolUsage(isV6, used.GetValueOrDefault((pool.Name, isV6)) + quarantined, TotalOf(pool, isV6)),
        ];
    }

    private static long TotalOf(IpPool pool, bool isV6) => long.CreateSaturating(pool.Subnets.Where(subnet => subnet.Cidr.IsV6 == isV6)
        .Select(subnet => pool.Allocation == PoolAllocation.Blocks ? subnet.BlockCount() : new PoolBlock(subnet.Cidr, subnet).CountUsable())
        .Aggregate((sum, count) => sum + count));
}
