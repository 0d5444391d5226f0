using System.Net;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Converts the host's routes to Fabric's address types and to text.</summary>
public static class HostRoutes
{
    public static Cidr ToCidr(this IPNetwork network) => new(IpAddress.From(network.BaseAddress), network.PrefixLength);

    public static bool Drops(this Route route) => route.Kind is RouteKind.Blackhole or RouteKind.Unreachable or RouteKind.Prohibit;

    /// <summary>A route in the format of <c>ip route</c>.</summary>
    /// <param name="link">Its device; null if it has none.</param>
    public static string Format(this Route route, Link? link)
    {
        string?[] words =
        [
            route.Kind == RouteKind.Unicast ? null : route.Kind.ToString().ToLowerInvariant(), $"{route.Destination}",
            route.Gateway is null ? null : $"via {route.Gateway}", link is null || route.Drops() ? null : $"dev {link.Name}",
            route.Table == Route.MainTable || route.Table == RoutingRule.LocalTable ? null : $"table {route.Table}",
        ];
        return string.Join(' ', words.OfType<string>());
    }
}
