using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A snapshot of the network interfaces that the nodes publish in their leases.</summary>
public sealed class ClusterInterfaces
{
    private readonly Dictionary<NodeName, ImmutableArray<NodeInterface>> _byNode;
    private readonly HashSet<Cidr> _subnets;
    private readonly (bool IsV6, int Length)[] _prefixes;
    private readonly ILookup<IpAddress, NodeName> _owners;

    public ClusterInterfaces(IReadOnlyCollection<LeaseObservation> leases)
    {
        _byNode = leases.Where(l => l.Lease.Interfaces is not null).ToDictionary(l => l.Lease.Node, l => l.Lease.Interfaces!.Value);
        _subnets = [.. _byNode.Values.SelectMany(all => all).SelectMany(i => i.Subnets)];
        _prefixes = [.. _subnets.Select(s => (s.IsV6, s.PrefixLength)).Distinct().Order()];
        _owners = _byNode.Keys.SelectMany(n => AddressesOf(n).Select(a => (Node: n, Address: a))).ToLookup(o => o.Address, o => o.Node);
    }

    public IEnumerable<Cidr> Subnets => _subnets.Order();

    /// <summary>The network and IPv4 broadcast addresses of the subnets. Point-to-point subnets have neither (RFC 3021, RFC 6164).</summary>
    public ImmutableSortedSet<IpAddress> ReservedAddresses =>
        [.. _subnets.Where(s => s.Size > 2).SelectMany(s => s.IsV6 ? [s.Network] : new[] { s.Network, s.Last })];

    /// <returns>Null if the node has not published them.</returns>
    public ImmutableArray<NodeInterface>? InterfacesOf(NodeName node) => _byNode.TryGetValue(node, out var interfaces) ? interfaces : null;

    public bool IsSameAs(ClusterInterfaces other) => _byNode.Count == other._byNode.Count
        && _byNode.All(node => other.InterfacesOf(node.Key)?.SequenceEqual(node.Value) == true);

    public IEnumerable<IpAddress> AddressesOf(NodeName node) => (InterfacesOf(node) ?? []).SelectMany(i => i.Addresses).Distinct();

    /// <summary>The addresses that only this node has. That excludes, for example, the address of a container runtime's bridge.</summary>
    public IEnumerable<IpAddress> UniqueAddressesOf(NodeName node) => AddressesOf(node).Where(a => _owners[a].Count() == 1);

    /// <summary>The most specific node subnet that contains an address; null if there is none.</summary>
    public Cidr? SubnetOf(IpAddress address) => _prefixes.Where(p => p.IsV6 == address.IsV6).Select(p => new Cidr(address, p.Length))
        .Where(_subnets.Contains).Select(s => (Cidr?)s).LastOrDefault();
}
