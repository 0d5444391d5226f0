using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Bgp;

/// <summary>Builds the result of <c>fabric bgp</c> from a node's current or past state.</summary>
public static class BgpResults
{
    public static BgpResult Of(TimestampedState at, ImmutableArray<string> conditions)
    {
        ArgumentNullException.ThrowIfNull(at);
        var bgp = at.State.Bgp;
        return new BgpResult(at.At, at.Node, [.. bgp.Sessions.Values],
        [
            .. from route in bgp.Routes.Values
               let export = bgp.Exports.GetValueOrDefault(route.Export)
               select new BgpRouteEntry(route.Prefix, route.Kind, route.Because, export?.Advertisements ?? [], export?.Targets ?? []),
        ], conditions, at.AsOf);
    }
}
