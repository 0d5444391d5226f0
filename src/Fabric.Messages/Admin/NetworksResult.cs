using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary><c>/v1/networks</c>: the cluster's virtual networks as this node knows them, the default network excepted.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Cluster">The connection to the cluster store, which shows how current the result is. Null without a cluster store.</param>
public sealed record NetworksResult(DateTimeOffset At, NodeName Node, ClusterStoreInfo? Cluster, ImmutableArray<NetworkEntry> Networks);

/// <summary>A virtual network.</summary>
/// <param name="Nodes">The nodes that hold an address block or a single claimed address of the network, sorted.</param>
/// <param name="IsRouted">Whether traffic is routed between this network and all other routed networks.</param>
public sealed record NetworkEntry(
    NetworkName Network, Vni Vni, ImmutableArray<SubnetEntry> Subnets, ImmutableArray<NodeName> Nodes, bool IsRouted = false);

/// <summary>A virtual network's addresses of one family.</summary>
/// <param name="Used">The number of blocks assigned to nodes.</param>
/// <param name="Quarantined">The number of released blocks that are still quarantined.</param>
/// <param name="Claimed">Addresses that pods asked for outside their node's block.</param>
/// <param name="Blocks">The number of all blocks, at most 2^63 - 1.</param>
public sealed record SubnetEntry(Cidr Cidr, IpAddress Gateway, ImmutableArray<Cidr> Excluded, int BlockPrefixLength,
    int Used, [property: JsonPropertyName("resting")] int Quarantined, int Claimed, long Blocks);
