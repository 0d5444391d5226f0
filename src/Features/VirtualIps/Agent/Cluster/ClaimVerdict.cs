using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Decides the virtual IPs and the status of a claim: an object that requests such IPs, like a Service or an EgressAddress.</summary>
/// <remarks>
/// For a Service without a load balancer class, the status shows which load balancer serves it. If it has an address that is neither allocated to the Service
/// nor in a matching pool, another load balancer has written it, and Fabric leaves the Service alone.
/// </remarks>
internal sealed class ClaimVerdict(AddressClaim claim, ClusterAddresses.State state, IEnumerable<IpAddress> allocated)
{
    private const string NoPoolReason = "no load balancer has given it an address, and no AddressPool is in effect: create one if Fabric is to serve it";

    private readonly ImmutableArray<IpAddress> _allocated = [.. allocated];

    public bool HasOtherLoadBalancer =>
        !claim.HasFabricClass && (claim.HasStatusHostname || claim.StatusAddresses.Any(a => !BelongsToClaim(a) && !IsInMatchingPool(a)));

    /// <summary>Why an address of the Service must be released now, or null.</summary>
    /// <remarks>
    /// If a Service no longer requests an address, the address is removed from its status first. Otherwise there would be no record that Fabric had written it.
    /// </remarks>
    public string? ReleaseReason(IpAddress address)
    {
        if (claim.Families.IsEmpty)
            return claim.StatusAddresses.Contains(address) ? null : "it no longer requests an address from Fabric";
        // An object other than a Service keeps its addresses while its spec is invalid, because the spec does not show what it had requested.
        if (claim.Fault is not null && !claim.IsService)
            return null;
        if (HasOtherLoadBalancer)
            return "another load balancer has given it an address";
        return claim.Families.Contains(address.IsV6) ? null : $"it asks for no {address.Family} address any more";
    }

    /// <summary>The commands that request an address of each family; none if Fabric does not serve the Service.</summary>
    /// <remarks>A Service keeps the address in its status in spite of a faulty annotation, or one that names a pool of its former load balancer.</remarks>
    public IEnumerable<ClusterAddresses.Command.AllocateIp> AllocationCommands() =>
        from isV6 in HasOtherLoadBalancer ? [] : claim.Families
        let published = FirstOfFamily(claim.StatusAddresses, isV6)
        where claim.Fault is null || claim.IsService && published is not null
        let pools = claim.RequestedPool is null || published is not null ? claim.Pools : [.. claim.Pools.Where(p => p == claim.RequestedPool)]
        select new ClusterAddresses.Command.AllocateIp(
            claim.Owner, isV6, pools, FirstOfFamily(claim.RequestedAddresses, isV6), published, claim.Sharing) { IsLocal = claim.IsLocal };

    /// <param name="refusals">Why the Service got no address, or not the one that it asks for.</param>
    /// <param name="othersAreServed">Whether another load balancer serves any Service that Fabric could serve.</param>
    public AddressClaimStatus DesiredStatus(IReadOnlyCollection<string> refusals, bool othersAreServed)
    {
        if (HasOtherLoadBalancer)
            return new AddressClaimStatus(claim, _allocated, null, null);
        if (claim.Families.IsEmpty)
            return new AddressClaimStatus(
                claim, _allocated, claim.StatusAddresses.Any(_allocated.Contains) ? [.. claim.StatusAddresses.Except(_allocated)] : null, null);
        // If no pool exists, another load balancer may still serve the Service.
        if (state.Pools.IsEmpty && _allocated.IsEmpty && !claim.HasFabricClass)
        {
            var noPoolReason = othersAreServed || claim.HasCloudFinalizer ? null : NoPoolReason;
            return new AddressClaimStatus(claim, _allocated, null, claim.Fault ?? noPoolReason) { IsUnclaimed = claim.Fault is null };
        }
        var requested = claim.RequestedPool is { } pool ? $"; its annotation address-pool requests the pool {pool}" : "";
        var pendingReason = claim.Fault ?? (refusals.Count == 0 ? null : string.Join("; ", refusals.Distinct()) + requested);
        if (AwaitsPool)
            return new AddressClaimStatus(claim, _allocated, null, pendingReason);
        var losses = string.Join("; ", claim.StatusAddresses.Where(IsLost).Select(DescribeLoss));
        return new AddressClaimStatus(claim, _allocated, [.. claim.Families.SelectMany(isV6 => _allocated.Where(a => a.IsV6 == isV6))], pendingReason)
        {
            LossReason = losses.Length > 0 ? losses : null,
        };
    }

    /// <summary>Whether it was restored with its status before any pool for it. The status is the only record of its addresses then.</summary>
    private bool AwaitsPool => _allocated.IsEmpty && !claim.Pools.Any(state.Pools.ContainsKey) && !claim.StatusAddresses.Any(state.Allocations.ContainsKey);

    private bool IsLost(IpAddress published) =>
        !BelongsToClaim(published) && claim.Families.Contains(published.IsV6) && FirstOfFamily(claim.RequestedAddresses, published.IsV6) is null;

    private string DescribeLoss(IpAddress published)
    {
        var cause = state.Allocations.TryGetValue(published, out var others) ? $"is in use by {string.Join(", ", others.Select(other => other.Owner))}"
            : IsInMatchingPool(published) ? "is not available to it"
            : "is in no matching address pool";
        var replacement = FirstOfFamily(_allocated, published.IsV6) is { } address ? $", so it has {address} now" : "";
        return $"its previous address {published} {cause}{replacement}";
    }

    private static IpAddress? FirstOfFamily(ImmutableArray<IpAddress> addresses, bool isV6) =>
        addresses.Where(a => a.IsV6 == isV6).Select(a => (IpAddress?)a).FirstOrDefault();

    private bool BelongsToClaim(IpAddress address) => _allocated.Contains(address) || state.Quarantined.GetValueOrDefault(address)?.Owner.Uid == claim.Ref.Uid;

    private bool IsInMatchingPool(IpAddress address) => claim.Pools.Any(p => state.Pools.GetValueOrDefault(p, []).Any(r => r.Contains(address)));
}
