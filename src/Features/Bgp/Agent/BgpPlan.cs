using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Bgp.Agent;

/// <summary>The inputs of a node's BGP configuration. They are immutable, so equal inputs need no new plan.</summary>
/// <param name="Subnets">The subnets of the node's underlay addresses.</param>
/// <param name="Pools">The virtual IP pools and their allocations; null if not read yet, which is allowed only if no advertisement names a pool.</param>
/// <param name="UnavailableReason">Why the node should get no traffic for virtual IPs; null if it may.</param>
internal sealed record BgpInputs(NodeObject Node, BridgeEvent.BridgeConfigured Bridge, ImmutableArray<Cidr> Subnets, bool HasPodCidrs, BgpObjectSet Objects,
    ServiceAddresses Services, IEgressIpState? EgressIps, ClusterAddresses.State? Pools, string? UnavailableReason, ImmutableArray<HostAddress> HostAddresses)
{
    /// <summary>The prefixes of PodIPPools, with the nodes that they are routed to.</summary>
    public RoutedPrefixes Prefixes { get; init; } = RoutedPrefixes.Empty;
}

/// <summary>The desired state of a node's BGP speaker.</summary>
/// <param name="Neighbors">All have the same local AS.</param>
/// <param name="DeniedPrefixes">The node's own networks, for which no route is accepted from peers.</param>
/// <param name="Exports">The combinations of peers and attributes that the routes refer to.</param>
/// <param name="WithheldRoutes">Routes that an advertisement selects, and why they are not advertised now.</param>
/// <param name="Faults">The configuration that this node ignores, with the reasons.</param>
internal sealed record BgpPlan(IpAddress RouterId, ImmutableArray<BgpNeighbor> Neighbors, ImmutableArray<Cidr> DeniedPrefixes,
    ImmutableSortedDictionary<Cidr, BgpRoute> Routes, ImmutableArray<BgpExport> Exports, ImmutableDictionary<Cidr, string> WithheldRoutes,
    ImmutableArray<string> Faults)
{
    /// <summary>The pools' addresses that are in use, outside this node's subnets, and selected by no advertisement.</summary>
    public ImmutableArray<IpAddress> Unadvertised { get; init; } = [];

    /// <summary>The host's own addresses. A session may use any of their interfaces, because routes decide.</summary>
    public ImmutableArray<HostAddress> HostAddresses { get; init; } = [];

    public static BgpPlan None { get; } = new(default, [], [], BgpState.Empty.Routes, [], ImmutableDictionary<Cidr, string>.Empty, []);
}
