using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.WhatIf.Agent;

/// <summary>The cluster's address ranges and nodes, as the evaluating agent knows them.</summary>
/// <param name="NotMasqueraded">The destinations for which a pod keeps its own source address.</param>
/// <param name="Peers">The nodes as peers of rules.</param>
internal sealed record ClusterLayout(
    ImmutableArray<Cidr> ClusterCidrs, ImmutableArray<Cidr> NotMasqueraded, ImmutableArray<NodeLayout> Nodes, ImmutableArray<PeerNode> Peers)
{
    /// <summary>The entries that a namespace's policies may take on a node; null: unlimited.</summary>
    public int? PolicyBudget { get; init; }

    /// <summary>False until the upgrade is final. Exceptions take far more of a budget until then.</summary>
    public bool ListsExceptions { get; init; } = true;
}

/// <param name="Addresses">Its own, outside the pod network.</param>
internal sealed record NodeLayout(string Name, ImmutableArray<IpAddress> Addresses, ImmutableArray<Cidr> PodCidrs);

/// <summary>Looks up nodes by name and by address.</summary>
internal sealed class ClusterNodes
{
    /// <summary>Past the addresses that a range reserves for the node.</summary>
    private const int ExampleHost = 3;

    private readonly Dictionary<string, NodeLayout> _byName = [];
    private readonly Dictionary<IpAddress, string> _byAddress = [];

    public ClusterNodes(ClusterLayout layout, IEnumerable<NodeObject> objects)
    {
        (Layout, Objects) = (layout, objects.ToDictionary(node => node.Metadata.Name!));
        var withoutAgent = Objects.Values.Select(node => new NodeLayout(node.Metadata.Name!, [], []));
        foreach (var known in layout.Nodes.UnionBy(withoutAgent, node => node.Name))
        {
            var node = _byName[known.Name] = known with { Addresses = [.. known.Addresses.Union(Objects.GetValueOrDefault(known.Name)?.IpAddresses() ?? [])] };
            var inPodNetwork = node.PodCidrs.SelectMany(cidr => new[] { GatewayEndpoint.GatewayOf(cidr), GatewayEndpoint.HostSourceOf(cidr) });
            foreach (var address in node.Addresses.Concat(inPodNetwork))
                _byAddress[address] = node.Name;
        }
    }

    public ClusterLayout Layout { get; }

    public IReadOnlyDictionary<string, NodeObject> Objects { get; }

    public IEnumerable<string> Names => _byName.Keys;

    /// <summary>The IP families of the pod network: false for IPv4, true for IPv6.</summary>
    public IEnumerable<bool> Families => Layout.ClusterCidrs.Select(cidr => cidr.IsV6).Distinct().Order();

    public static IpAddress ExampleIn(Cidr range) => range.Size > ExampleHost ? range.At(ExampleHost) : range.Last;

    public string? OwnerOf(IpAddress address) => _byAddress.GetValueOrDefault(address);

    public bool IsPodAddress(IpAddress address) => !_byAddress.ContainsKey(address) && Layout.ClusterCidrs.Any(cidr => cidr.Contains(address));

    /// <summary>Whether the address is a pod's or a node's. A domain name allows no such address.</summary>
    public bool IsInCluster(IpAddress address) => _byAddress.ContainsKey(address) || IsPodAddress(address);

    public string? ZoneOf(string? node) => LabelsOf(node).GetValueOrDefault(TopologyHints.ZoneLabel);

    public ImmutableSortedDictionary<string, string> LabelsOf(string? node) =>
        Objects.GetValueOrDefault(node ?? "")?.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>A node's own address. Any node stands for one that is not known.</summary>
    public IpAddress? AddressOf(string? node, bool isV6) =>
        Candidates(node).SelectMany(each => each.Addresses).Where(address => address.IsV6 == isV6).Select(address => (IpAddress?)address).FirstOrDefault();

    /// <summary>The address with which the last release masqueraded the clients of Services.</summary>
    public IpAddress? GatewayOf(string? node, bool isV6) => PodCidrOf(node, isV6) is { } cidr ? GatewayEndpoint.GatewayOf(cidr) : null;

    /// <summary>The address with which a node itself reaches pods.</summary>
    public IpAddress? HostSourceOf(string? node, bool isV6) => PodCidrOf(node, isV6) is { } cidr ? GatewayEndpoint.HostSourceOf(cidr) : null;

    /// <summary>Addresses that a pod of the node could get, one of each IP family.</summary>
    public ImmutableArray<IpAddress> ExampleAddresses(string? node) =>
        [.. Families.Select(isV6 => ExampleIn(PodCidrOf(node, isV6) ?? Layout.ClusterCidrs.First(cidr => cidr.IsV6 == isV6)))];

    private Cidr? PodCidrOf(string? node, bool isV6) =>
        Candidates(node).SelectMany(each => each.PodCidrs).Where(cidr => cidr.IsV6 == isV6).Select(cidr => (Cidr?)cidr).FirstOrDefault();

    private IEnumerable<NodeLayout> Candidates(string? node) => _byName.TryGetValue(node ?? "", out var known) ? [known] : _byName.Values;
}
