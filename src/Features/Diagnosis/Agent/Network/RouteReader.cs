using System.Collections.Immutable;
using System.Net;
using Fabric.Entities;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Reads how a network namespace routes an address.</summary>
internal static class RouteReader
{
    /// <exception cref="NetlinkException">The kernel refuses a request.</exception>
    public static RouteScan Read(RouteNetlink network, IpAddress target, DateTimeOffset now)
    {
        var address = target.ToIPAddress();
        if (network.FindRouteEntry(address) is not { } entry || network.FindRoute(address) is not { } route
            || network.FindLink(route.LinkIndex) is not { } link)
            return new RouteScan(now, target) { RejectedBy = FindRejection(network, address) };
        var neighbor = network.ListNeighbours(address.AddressFamily, link.Index).FirstOrDefault(known => known.Address.Equals(route.Gateway ?? address));
        return new RouteScan(now, target, link.Name, AddressOf(route.Gateway), AddressOf(route.Source), IsLinkDown: !link.IsLowerUp, link.Kind == "bridge")
        {
            Prefix = PrefixOf(entry.Destination),
            IsLocal = route.Kind == RouteKind.Local,
            NextHop = neighbor is null or { State: NeighbourStates.NoArp or NeighbourStates.None } ? null
                : new NextHop(IpAddress.From(neighbor.Address), MacOf(neighbor), neighbor.State == NeighbourStates.Permanent),
        };
    }

    public static Cidr PrefixOf(IPNetwork network) => new(IpAddress.From(network.BaseAddress), network.PrefixLength);

    public static IpAddress? AddressOf(IPAddress? address) => address is null ? null : IpAddress.From(address);

    /// <returns>Null unless the entry is resolved, and of Ethernet.</returns>
    public static MacAddress? MacOf(Neighbour neighbor) =>
        neighbor is { State: not (NeighbourStates.Incomplete or NeighbourStates.Failed), Mac: { } mac } && mac.GetAddressBytes().Length == 6
            ? MacAddress.From(mac) : null;

    /// <summary>The underlay addresses of the nodes to which a path has a fault.</summary>
    public static IEnumerable<IpAddress> PeerAddresses(this IEnumerable<NodeFault> faults, NodeState state) =>
        faults.Select(fault => fault.Peer).OfType<NodeName>().SelectMany(peer => state.Tunnels.GetValueOrDefault(peer)?.Vteps.Take(1) ?? []);

    /// <summary>The kernel answers such a lookup only with an error.</summary>
    private static string? FindRejection(RouteNetlink network, IPAddress address)
    {
        var rule = network.ListRules().FirstOrDefault(rule => rule is { Action: >= RuleAction.Blackhole, Source: null, InputDevice: null, Mask: 0 }
            && rule.Family == address.AddressFamily && !rule.HasOtherSelectors && rule.Destination?.Contains(address) != false);
        var route = network.ListRoutes(address.AddressFamily, table: null)
            .Where(route => route.Kind is >= RouteKind.Blackhole and <= RouteKind.Prohibit && route.Destination.Contains(address))
            .MaxBy(route => route.Destination.PrefixLength);
        return rule?.ToString() ?? (route is null ? null : $"{route.Kind.ToString().ToLowerInvariant()} {route.Destination}");
    }
}
