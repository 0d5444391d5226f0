using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Addresses and routes of the gateway device, which connects the bridge to the host (docs/reference/pod-network.md).</summary>
public static class GatewayLayout
{
    public static InterfaceName Device { get; } = new("fabric-gw");

    /// <summary>A link-local address that is on no link. Its neighbour entry is the fabric's virtual MAC.</summary>
    private static readonly IpAddress s_nextHopV4 = IpAddress.Parse("169.254.1.1");

    private static readonly IpAddress s_nextHopV6 = IpAddress.Parse("fe80::fab");

    /// <summary>The next hop of the routes to pods.</summary>
    public static IpAddress NextHop(bool isV6) => isV6 ? s_nextHopV6 : s_nextHopV4;

    /// <summary>In each pod CIDR, address 1 is the gateway. Address 2 is the host's source address towards pods.</summary>
    public sealed record Address(IpAddress Value, bool IsHostSource);

    /// <summary>The gateway device's addresses, in the order in which to add them.</summary>
    /// <remarks>
    /// Masquerading uses the first address that it finds. In IPv6 that is the one added last, so there the host's source address is added first.
    /// </remarks>
    public static IEnumerable<Address> Addresses(ImmutableArray<Cidr> podCidrs) => podCidrs.SelectMany(cidr =>
    {
        var (gateway, hostSource) = (new Address(cidr.At(1), false), new Address(cidr.At(2), true));
        return cidr.IsV6 ? (Address[])[hostSource, gateway] : [gateway, hostSource];
    });

    /// <summary>The additional CIDRs that the host routes to the bridge with <c>--services all</c>.</summary>
    public static ImmutableArray<Cidr> ServiceDestinations(ImmutableArray<Cidr> serviceCidrs) =>
        [.. serviceCidrs, ServicePortal.Subnet(false), ServicePortal.Subnet(true)];

    /// <summary>The routes to all pods, with address 2 of the pod CIDR as source.</summary>
    public static IEnumerable<(Cidr Destination, IpAddress NextHop, IpAddress Source)> Routes(
        ImmutableArray<Cidr> podCidrs, ImmutableArray<Cidr> clusterCidrs) =>
        from family in podCidrs.GroupBy(c => c.IsV6)
        from cluster in clusterCidrs
        where cluster.IsV6 == family.Key
        select (cluster, NextHop(family.Key), family.First().At(2));
}
