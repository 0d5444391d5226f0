using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Decides which addresses a Service or another claim should have, and what its status should contain.</summary>
/// <remarks>
/// For a Service without a load balancer class, the status shows which load balancer serves it. If it has an address that is neither allocated to the Service
/// nor in a matching pool, another load balancer has written it, and Fabric leaves the Service alone.
/// </remarks>
internal sealed class ClaimVerdict(AddressClaim seen, ClusterAddresses.State state, IEnumerable<IpAddress> held)
{
    private readonly ImmutableArray<IpAddress> _held = [.. held];

    public bool HasOtherLoadBalancer => !seen.IsFabrics && (seen.ShowsHost || seen.Shown.Any(a => !IsOwn(a) && !IsOffered(a)));

    /// <summary>Why an address of the Service must be released now, or null.</summary>
    /// <remarks>
    /// If a Service no longer requests an address, the address is removed from its status first. Otherwise there would be no record that Fabric had written it.
    /// </remarks>
    public string? ReleaseReason(IpAddress address)
    {
        if (seen.Families.IsEmpty)
            return seen.Shown.Contains(address) ? null : "it no longer requests an address from Fabric";
        // An invalid spec does not show what was requested before, so nothing changes.
        if (seen.Fault is not null && !seen.IsService)
            return null;
        if (HasOtherLoadBalancer)
            return "another load balancer has given it an address";
        return seen.Families.Contains(address.IsV6) ? null : $"it asks for no {address.Family} address any more";
    }

    /// <summary>The commands that request an address of each family; none if Fabric does not serve the Service.</summary>
    /// <remarks>A Service keeps the address in its status in spite of a faulty annotation, or one that names a pool of its former load balancer.</remarks>
    public IEnumerable<ClusterAddresses.Command.Give> Wants() =>
        from isV6 in HasOtherLoadBalancer ? [] : seen.Families
        let known = Of(seen.Shown, isV6)
        where seen.Fault is null || seen.IsService && known is not null
        let pools = seen.RequestedPool is null || known is not null ? seen.Pools : [.. seen.Pools.Where(p => p == seen.RequestedPool)]
        select new ClusterAddresses.Command.Give(seen.Holder, isV6, pools, Of(seen.Wished, isV6), known, seen.Sharing) { IsLocal = seen.IsLocal };

    /// <param name="refusals">Why the Service got no address, or not the one that it asks for.</param>
    public ClaimAnswer Answer(IReadOnlyCollection<string> refusals)
    {
        if (HasOtherLoadBalancer)
            return new ClaimAnswer(seen, _held, null, null);
        if (seen.Families.IsEmpty)
            return new ClaimAnswer(seen, _held, seen.Shown.Any(_held.Contains) ? [.. seen.Shown.Except(_held)] : null, null);
        // If no pool exists, another load balancer may still serve the Service.
        var isUnclaimed = state.Pools.IsEmpty && _held.IsEmpty && !seen.IsFabrics;
        var requested = seen.RequestedPool is { } pool ? $"; its annotation address-pool requests the pool {pool}" : "";
        var trouble = seen.Fault ?? (isUnclaimed || refusals.Count == 0 ? null : string.Join("; ", refusals.Distinct()) + requested);
        return new ClaimAnswer(seen, _held, isUnclaimed ? null : [.. seen.Families.SelectMany(isV6 => _held.Where(a => a.IsV6 == isV6))], trouble);
    }

    private static IpAddress? Of(ImmutableArray<IpAddress> addresses, bool isV6) =>
        addresses.Where(a => a.IsV6 == isV6).Select(a => (IpAddress?)a).FirstOrDefault();

    private bool IsOwn(IpAddress address) => _held.Contains(address) || state.Quarantined.GetValueOrDefault(address)?.Holder.Uid == seen.Ref.Uid;

    private bool IsOffered(IpAddress address) => seen.Pools.Any(p => state.Pools.GetValueOrDefault(p, []).Any(r => r.Contains(address)));
}
