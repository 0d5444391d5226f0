using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Chooses the endpoints that a node uses for a Service port, as kube-proxy does.</summary>
/// <remarks>
/// These are the ready endpoints or, if there are none, the serving terminating ones. For <see cref="TrafficPolicy.Local"/> the same rule applies to the node's
/// own endpoints. Topology hints apply if every ready endpoint has them and one is for this node or zone.
/// </remarks>
internal static class EndpointSelection
{
    /// <param name="usesCluster">Whether any connection gets endpoints by <see cref="TrafficPolicy.Cluster"/>.</param>
    public static ImmutableArray<ServiceEndpoint> Select(IEnumerable<SliceDefinition> slices, PortDefinition port, bool isV6, bool usesCluster)
    {
        var found = new Dictionary<(IpAddress, ushort), EndpointTraits>();
        foreach (var slice in slices.Where(s => s.IsV6 == isV6))
        {
            foreach (var target in slice.Ports)
            {
                if ((target.Name, target.Protocol) != (port.Name, port.Protocol))
                    continue;
                foreach (var endpoint in slice.Endpoints)
                {
                    var key = (endpoint.Address, target.Port);
                    if (!found.TryGetValue(key, out var other) || other < endpoint.Traits)
                        found[key] = endpoint.Traits;
                }
            }
        }
        var forCluster = RequiredTraits(found.Values);
        var forLocal = EndpointTraits.IsLocal
            | (found.Values.Any(t => t.HasFlag(EndpointTraits.IsLocal | EndpointTraits.IsReady)) ? EndpointTraits.IsReady : 0);
        var chosen = new List<ServiceEndpoint>(found.Count);
        foreach (var ((address, number), traits) in found)
        {
            var use = (usesCluster && (traits & forCluster) == forCluster ? EndpointUse.Cluster : 0)
                | ((traits & forLocal) == forLocal ? EndpointUse.Local : 0);
            if (use != 0)
                chosen.Add(new ServiceEndpoint(address, number, use | (traits.HasFlag(EndpointTraits.IsReady) ? 0 : EndpointUse.Terminating)));
        }
        if (chosen.Count > ServiceFrontend.MaxEndpoints)
            chosen = [.. chosen.OrderByDescending(e => e.IsLocal).ThenBy(e => e).Take(ServiceFrontend.MaxEndpoints)];
        chosen.Sort();
        return [.. chosen];
    }

    /// <summary>The traits that an endpoint needs under the policy Cluster: ready if any is, and hinted for this node or zone if hints apply.</summary>
    private static EndpointTraits RequiredTraits(IReadOnlyCollection<EndpointTraits> all)
    {
        var (any, every) = (EndpointTraits.None, (EndpointTraits)byte.MaxValue);
        foreach (var traits in all)
        {
            if (traits.HasFlag(EndpointTraits.IsReady))
                (any, every) = (any | traits, every & traits);
        }
        return (any & EndpointTraits.IsReady)
            | (every.HasFlag(EndpointTraits.HasNodeHints) && any.HasFlag(EndpointTraits.IsForNode) ? EndpointTraits.IsForNode
                : every.HasFlag(EndpointTraits.HasZoneHints) && any.HasFlag(EndpointTraits.IsForZone) ? EndpointTraits.IsForZone
                : 0);
    }
}
