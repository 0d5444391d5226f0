using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The result of validating an AddressPool: whether it may assign virtual IPs.</summary>
/// <param name="Fault">Why it may not; null if it may.</param>
internal sealed record PoolVerdict(PoolObservation Pool, string Reason, string? Fault)
{
    public const string Invalid = "Invalid";
    public const string Overlaps = "Overlaps";

    /// <summary>Validates all pools. If two overlap, the older one is used, so that a new pool never disturbs one that is in use.</summary>
    /// <param name="usedRanges">The CIDRs that are in use for other purposes, each with a description.</param>
    /// <param name="reserved">
    /// The network and broadcast addresses of the nodes' subnets, and the addresses that the nodes depend on. They are removed from the valid pools' ranges.
    /// </param>
    public static ImmutableArray<PoolVerdict> ValidateAll(
        ImmutableArray<PoolObservation> pools, IReadOnlyCollection<UsedRange> usedRanges, ImmutableSortedSet<IpAddress> reserved)
    {
        var verdicts = ImmutableArray.CreateBuilder<PoolVerdict>(pools.Length);
        foreach (var pool in pools.OrderBy(p => p.CreatedAt).ThenBy(p => p.Ref.Name, StringComparer.Ordinal))
            verdicts.Add(Validate(pool, verdicts, usedRanges));
        return [.. verdicts.Select(v => v.Fault is null ? v.ExcludeReserved(reserved) : v)];
    }

    private PoolVerdict ExcludeReserved(ImmutableSortedSet<IpAddress> reserved) =>
        Pool.Ranges.SelectMany(r => r.Except(reserved)).ToImmutableArray() is { IsEmpty: false } ranges
            ? this with { Pool = Pool with { Ranges = ranges } }
            : new PoolVerdict(Pool, Invalid,
                "spec.addresses has only network or broadcast addresses of the nodes' subnets, or those of routers or the control plane: add unused ones");

    private static PoolVerdict Validate(PoolObservation pool, IEnumerable<PoolVerdict> older, IReadOnlyCollection<UsedRange> usedRanges)
    {
        if (pool.Fault is { } fault)
            return new PoolVerdict(pool, Invalid, fault);
        foreach (var range in pool.Ranges)
        {
            if (usedRanges.FirstOrDefault(t => range.Overlaps(t.Range)) is { } other)
                return new PoolVerdict(pool, Overlaps, $"{range} overlaps {other}: remove it from the pool");
            if (older.FirstOrDefault(o => o.Fault is null && o.Pool.Ranges.Any(range.Overlaps)) is { } overlapping)
                return new PoolVerdict(pool, Overlaps,
                    $"{range} overlaps the older address pool {overlapping.Pool.Ref.Name}: remove the overlap from one of them");
        }
        return new PoolVerdict(pool, "", null);
    }

    public PoolReport ToReport(ClusterAddresses.State state, LanFindings lan)
    {
        var (used, quarantined, unassigned) = state.Count(Pool.Ranges);
        var taken = lan.TakenIn(Pool.Ranges).FindAll(address => !state.Allocations.ContainsKey(address));
        var (free, others) = (unassigned - taken.Count, lan.Describe(taken));
        return Fault is { } fault ? new PoolReport(Pool.Generation, used, 0, false, Reason, fault)
            : free == 0 && quarantined == 0 ? new PoolReport(Pool.Generation, used, 0, false, "Exhausted", $"all its addresses are in use: add some{others}")
            : new PoolReport(Pool.Generation, used, free, true, "Serves", $"it assigns addresses{others}");
    }
}
