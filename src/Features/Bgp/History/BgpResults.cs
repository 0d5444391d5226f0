using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Bgp;

/// <summary>Builds the result of <c>fabric bgp</c> from a node's current or past state.</summary>
public static class BgpResults
{
    public static BgpResult Of(TimestampedState snapshot, ImmutableArray<string> conditions)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        var bgp = snapshot.State.Bgp;
        return new BgpResult(snapshot.At, snapshot.Node, [.. bgp.Sessions.Values],
        [
            .. from route in bgp.Routes.Values
               let export = bgp.Exports.GetValueOrDefault(route.Export)
               select new BgpRouteEntry(route.Prefix, route.Kind, route.Owner, export?.Advertisements ?? [], export?.Targets ?? []),
        ], conditions, snapshot.AsOf);
    }
}
