using System.Collections.Immutable;
using System.Net.Sockets;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>A snapshot of the directly connected subnets in the main routing table.</summary>
public sealed class ConnectedSubnets(RouteNetlink host)
{
    // An IPv4 route via an IPv6 next hop has no IPv4 gateway, so only its scope distinguishes it from a connected route.
    private readonly (Cidr Subnet, int LinkIndex)[] _subnets =
    [
        .. host.ListRoutes(AddressFamily.InterNetwork).Where(route => route.Scope == AddressScope.Link).Concat(host.ListRoutes(AddressFamily.InterNetworkV6))
            .Where(route => route is { Kind: RouteKind.Unicast, Gateway: null, LinkIndex: not 0, Destination.PrefixLength: > 0 })
            .OrderByDescending(route => route.Destination.PrefixLength).ThenBy(route => route.Metric ?? 0)
            .Select(route => (GatewayPlan.DestinationOf(route), route.LinkIndex)),
    ];

    /// <summary>The connected subnets that contain one of the addresses.</summary>
    public static ImmutableArray<Cidr> FindContaining(ImmutableArray<IpAddress> addresses)
    {
        using var host = RouteNetlink.Open();
        return [.. new ConnectedSubnets(host)._subnets.Select(s => s.Subnet).Where(subnet => addresses.Any(subnet.Contains))];
    }

    /// <summary>
    /// The next hop to a peer's pods in one IP family. That is the peer's VTEP. If it has no VTEP of that family, it is another address of the peer on
    /// the same link as a VTEP.
    /// </summary>
    /// <returns>Null if a router is between the nodes.</returns>
    public ConnectedAddress? NextHopTo(TunnelEvent.TunnelOpened peer, bool isV6)
    {
        ConnectedAddress[] vteps = [.. peer.Vteps.Select(Find).OfType<ConnectedAddress>()];
        return peer.Vteps.Any(vtep => vtep.IsV6 == isV6)
            ? vteps.FirstOrDefault(hop => hop.Address.IsV6 == isV6)
            : (peer.Addresses ?? []).Where(address => address.IsV6 == isV6).Select(Find).FirstOrDefault(hop => vteps.Any(v => v.LinkIndex == hop?.LinkIndex));
    }

    private ConnectedAddress? Find(IpAddress address) =>
        _subnets.Where(s => s.Subnet.Contains(address)).Select(s => new ConnectedAddress(address, s.LinkIndex)).FirstOrDefault();
}

public sealed record ConnectedAddress(IpAddress Address, int LinkIndex);
