using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A node as a peer of rules. Rules match it by its node IPs, but it communicates with pods through addresses in the pod CIDR.</summary>
/// <param name="Addresses">The node's own addresses.</param>
/// <param name="SourceAddresses">Its source addresses towards pods, at which pods can also reach it.</param>
/// <param name="Gateways">Additional addresses at which pods reach it. Packets with these sources are masqueraded traffic of other clients.</param>
public sealed record PeerNode(ImmutableArray<IpAddress> Addresses, ImmutableArray<IpAddress> SourceAddresses, ImmutableArray<IpAddress> Gateways)
{
    /// <summary>Further addresses of its interfaces, which only the node itself knows. They are not outside the cluster.</summary>
    public ImmutableArray<IpAddress> LocalAddresses { get; init; } = [];
}
