using System.Collections.Immutable;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// Orders and completes the virtual IP requests of all claims (Services and other objects), so that none takes an address that another one depends on.
/// </summary>
internal static class AddressRequests
{
    /// <returns>First the requests for an address that clients already use, then those for a specific address, then those for any.</returns>
    public static ImmutableArray<(AddressClaim Claim, ClusterAddresses.Command.AllocateIp Request)> Build(
        ImmutableArray<AddressClaim> claims, Func<AddressClaim, ClaimVerdict> evaluate, LanFindings lan)
    {
        var published = claims.SelectMany(c => c.StatusAddresses.Select(a => (Address: a, Owner: c.Owner))).DistinctBy(p => p.Address)
            .ToImmutableDictionary(p => p.Address, p => p.Owner);
        var byKey = claims.Where(c => c.Sharing is not null).ToLookup(c => c.Sharing!.Key, StringComparer.Ordinal);
        var incompatible = new Dictionary<(string Key, bool IsLocal, string Backends), ImmutableDictionary<string, bool>>();
        var forbidden = new Dictionary<(string Key, string Namespace, string Permitted), ImmutableHashSet<string>>();
        return
        [
            .. from claim in claims
               from request in evaluate(claim).AllocationCommands()
               orderby request.Preferred is not null && (request.Requested ?? request.Preferred) == request.Preferred ? 0
                   : request.Requested is not null ? 1 : 2
               select (claim, request with { Published = published, Lan = lan, Incompatible = IncompatibleWith(claim), Forbidden = ForbiddenFor(claim) }),
        ];

        // One node announces an address. With the policy Local that node must have a pod of each Service, which only equal selectors guarantee.
        ImmutableDictionary<string, bool> IncompatibleWith(AddressClaim claim)
        {
            if (claim.Sharing is not { Key: var key })
                return ImmutableDictionary<string, bool>.Empty;
            var kind = (key, claim.IsLocal, BackendsOf(claim));
            return incompatible.TryGetValue(kind, out var cached) ? cached : incompatible[kind] = byKey[key]
                .Where(other => (claim.IsLocal || other.IsLocal) && BackendsOf(other) != BackendsOf(claim))
                .ToImmutableDictionary(other => other.Ref.Uid, other => other.IsLocal, StringComparer.Ordinal);
        }

        ImmutableHashSet<string> ForbiddenFor(AddressClaim claim)
        {
            if (claim.Sharing is not { Key: var key })
                return [];
            var kind = (key, claim.Ref.Namespace, string.Join(',', claim.SharingNamespaces ?? []));
            return forbidden.TryGetValue(kind, out var cached) ? cached
                : forbidden[kind] = [.. byKey[key].Where(other => !Permits(claim, other) || !Permits(other, claim)).Select(other => other.Ref.Uid)];
        }
    }

    private static bool Permits(AddressClaim claim, AddressClaim other) => claim.SharingNamespaces?.Contains(other.Ref.Namespace) != false;

    private static string BackendsOf(AddressClaim claim) => claim.SelectorKey ?? claim.Ref.Uid;
}
