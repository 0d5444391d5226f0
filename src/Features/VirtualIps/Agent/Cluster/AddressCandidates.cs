using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Finds the nodes that may announce each virtual IP, by its pool's selectors, the nodes' networks and labels, and its Services' endpoints.</summary>
/// <remarks>An instance is used for one reconciliation pass.</remarks>
/// <param name="members">Maps each cluster node to the reason why it may not announce addresses, or to null if it may.</param>
/// <param name="nodeObjects">Null outside Kubernetes.</param>
internal sealed class AddressCandidates(AddressObservation observed, AddressAssignments.State assignments, ImmutableSortedDictionary<NodeName, string?> members,
    ImmutableSortedDictionary<NodeName, NodeObservation>? nodeObjects, ClusterInterfaces interfaces, bool ignoresExcludeLabel)
{
    public const string ExcludeLabelReason = $"its Node object has the label {NodeObservation.ExcludeLabel}";

    /// <summary>Each address stores its candidates, so that any agent can move it at a failure. In a large cluster a sample is enough for that.</summary>
    private const int MaxCandidates = 16;

    private const int MaxNamed = 3;

    private readonly Dictionary<string, AddressClaim> _claims = observed.Claims.ToDictionary(c => c.Ref.Uid, StringComparer.Ordinal);
    private readonly Dictionary<(string? Pool, Cidr? Subnet, bool IsForService), Eligibility> _eligible = [];

    /// <param name="Nodes">The eligible nodes, sorted by name.</param>
    /// <param name="Ineligible">The other members, each with the reason why it is ineligible.</param>
    /// <param name="IsUnrestricted">Whether every member that may announce addresses at all is eligible.</param>
    private sealed record Eligibility(ImmutableSortedSet<NodeName> Nodes, ImmutableSortedDictionary<NodeName, string> Ineligible, bool IsUnrestricted);

    public static bool IsLoadBalancerIp(ImmutableArray<ClusterAddresses.VirtualIpAllocation> allocations) =>
        allocations.All(allocation => allocation.Owner.Kind == Fabric.Kubernetes.ServiceObject.Resource.Kind);

    /// <returns>The only nodes that may announce the address, or null for all.</returns>
    public (ImmutableArray<NodeName>? Candidates, AddressAssignments.Details Details) Find(
        IpAddress address, ImmutableArray<ClusterAddresses.VirtualIpAllocation> allocations)
    {
        var pool = observed.Pools.Where(p => p.Ref.Name == allocations[0].Pool)
            .Concat(observed.Pools.Where(p => p.Ranges.Any(r => r.Contains(address)))).FirstOrDefault();
        var claims = allocations.Select(u => _claims.GetValueOrDefault(u.Owner.Uid)).OfType<AddressClaim>().ToList();
        var eligible = EligibleFor(pool, interfaces.SubnetOf(address), IsLoadBalancerIp(allocations));
        var local = NodesWithEndpoints(claims, address.IsV6);
        var before = assignments.ByAddress.GetValueOrDefault(address);
        var candidates = eligible.IsUnrestricted && !eligible.Nodes.IsEmpty ? local
            : Sample(local is { } only ? eligible.Nodes.Intersect(only) : eligible.Nodes, address, before);
        var moveReason = before?.Node is { } node ? eligible.Ineligible.GetValueOrDefault(node) : null;
        var unassignedReason = candidates is { IsEmpty: true } && local is not { IsEmpty: true } ? DescribeNoCandidate(eligible, local) : null;
        return (candidates, new AddressAssignments.Details(BindingOf(pool, claims), moveReason, unassignedReason));
    }

    /// <summary>The interfaces and open ports of an address.</summary>
    private static AddressBinding BindingOf(PoolObservation? pool, List<AddressClaim> claims) =>
        new(pool is { Interfaces.IsEmpty: false } ? pool.Interfaces : null, [.. claims.SelectMany(c => c.Ports).Distinct().Order(StringComparer.Ordinal)]);

    /// <summary>
    /// The nodes that have an endpoint of each of the address's Services with externalTrafficPolicy: Local; null if any node will do. A Service that would
    /// leave no common node is ignored.
    /// </summary>
    private static ImmutableArray<NodeName>? NodesWithEndpoints(List<AddressClaim> claims, bool isV6)
    {
        ImmutableArray<NodeName>? common = null;
        foreach (var nodes in claims.Where(c => c.EndpointLocations is not null).Select(c => c.EndpointLocations!.ForFamily(isV6)))
        {
            ImmutableArray<NodeName> both = common is { IsEmpty: false } previous ? [.. previous.Intersect(nodes)] : nodes;
            common = both.IsEmpty ? common ?? both : both;
        }
        return common is { IsEmpty: true } && claims.Any(c => c.EndpointLocations is null) ? null : common;
    }

    private Eligibility EligibleFor(PoolObservation? pool, Cidr? subnet, bool isForService)
    {
        var key = (pool?.Ref.Name, subnet, isForService);
        if (_eligible.TryGetValue(key, out var cached))
            return cached;
        var ineligible = members.Keys.Select(n => (Node: n, Reason: IneligibleReason(n, pool, subnet, isForService))).Where(n => n.Reason is not null)
            .ToImmutableSortedDictionary(n => n.Node, n => n.Reason!);
        return _eligible[key] = new Eligibility(
            [.. members.Keys.Where(n => !ineligible.ContainsKey(n))], ineligible, ineligible.Keys.All(n => members[n] is not null));
    }

    private string? IneligibleReason(NodeName node, PoolObservation? pool, Cidr? subnet, bool isForService)
    {
        var (nodeObject, nics) = (nodeObjects?.GetValueOrDefault(node), interfaces.InterfacesOf(node));
        if (pool?.NodeSelector?.Matches(nodeObject?.Labels) == false)
            return $"the nodeSelector of address pool {pool.Ref.Name} does not select it";
        if (isForService && !ignoresExcludeLabel && nodeObject?.IsExcludedFromLoadBalancing == true)
            return $"{ExcludeLabelReason}, and --ignore-exclude-lb is off";
        if (pool is { Interfaces: { IsEmpty: false } names })
        {
            return nics is null ? "its interfaces are not known"
                : nics.Value.Any(i => i.HasLink && names.Contains(i.Name)) ? null : $"it has no interface {string.Join(" or ", names)} whose link is up";
        }
        // Any node may announce an address outside all subnets, because it is routed. A node whose lease is gone has no known interfaces,
        // and keeps its addresses.
        if (subnet is not { } network || nics is null)
            return null;
        var attached = nics.Value.Where(i => i.Subnets.Any(s => s.Contains(network))).ToList();
        return attached.Count == 0 ? $"it has no interface in {network}"
            : attached.Any(i => i.HasLink) ? null : $"its interface {attached[0].Name} has no link";
    }

    /// <summary>Picks a limited number of candidates. It prefers the stored ones, so that a joining node changes no assignment.</summary>
    private ImmutableArray<NodeName> Sample(ImmutableSortedSet<NodeName> nodes, IpAddress address, AddressAssignments.Assignment? before)
    {
        if (nodes.Count <= MaxCandidates)
            return [.. nodes];
        var start = (int)(NodeLoad.Hash(address.ToString()) % nodes.Count);
        var preferred = new[] { before?.Node }.OfType<NodeName>().Concat(before?.Candidates ?? []).Where(nodes.Contains)
            .Concat(Enumerable.Range(start, nodes.Count).Select(i => nodes[i % nodes.Count]));
        var healthy = preferred.Where(n => members[n] is null && !assignments.Failed.ContainsKey(n));
        return [.. (healthy.Any() ? healthy : preferred).Distinct().Take(MaxCandidates).Order()];
    }

    private static string DescribeNoCandidate(Eligibility eligible, ImmutableArray<NodeName>? local)
    {
        var reasons = eligible.Ineligible.Where(r => local?.Contains(r.Key) != false).DistinctBy(r => r.Value).Take(MaxNamed)
            .Select(r => $"; node {r.Key}: {r.Value}");
        return $"no node {(local is null ? "" : "with an endpoint of its Service ")}may announce it{string.Concat(reasons)}";
    }
}
