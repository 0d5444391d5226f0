using Fabric.History;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>Follows a client through a node's host port to the pod behind it.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class HostPortRoutes(NodeName node, List<(Period Period, PodHostPort Mapping)> mappings)
{
    /// <param name="attempts">The clients' attempts. A team (a namespace-scoped user) may learn only of the pods that these have reached.</param>
    /// <param name="firstNodes">The nodes that record the clients' attempts.</param>
    /// <returns>Null unless the target is a node.</returns>
    public static async Task<HostPortRoutes?> FindAsync(
        EvidenceSource source, ResolvedEndpoint target, List<Attempt> attempts, IEnumerable<NodeName> firstNodes)
    {
        if (target is not { Service: null, Instances: [.., { Pod: null, Addresses: [var address, ..] } end] })
            return null;
        if (!end.IsHost && source.OwnerOf(address) is null)
            await source.ReadPeerAddressesAsync(firstNodes.Take(1));
        var owner = end.IsHost ? end.Node : source.OwnerOf(address) is { } known && known.HasAddress(address) ? known.Name : null;
        if (owner is not { } node)
            return null;
        var reached = attempts.Select(attempt => attempt.Flow.Target.Address).ToHashSet();
        var mappings = await new ProxyHistory(source).HostPortsOfAsync(node);
        return new HostPortRoutes(node, mappings.FindAll(entry => source.Team is null || reached.Contains(entry.Mapping.Pod)));
    }

    /// <summary>Whether a denied attempt went to the pod behind a host port. Its record does not have the dialled address.</summary>
    public bool MayHaveUsed(Attempt attempt, ushort? port) => attempt is { Outcome: null, Flow: var flow }
        && mappings.Exists(entry => (entry.Mapping.Port.Port, entry.Mapping.Pod, entry.Mapping.Port.ContainerPort) == (port, flow.Target.Address, flow.Port));

    /// <summary>Leads the route's legs to the pod, for the periods in which its port is a host port.</summary>
    public void Translate(ClientRoute route)
    {
        // The node's own connections are translated by rules that no journal records, and no policy applies to them.
        if (mappings.Count == 0 || route.Client is { Pod: null } && route.Client.Node == node)
            return;
        var legs = route.Legs.SelectMany(leg => Translate(route, leg)).OrderBy(leg => leg.Period.From).ToList();
        route.Legs.Clear();
        route.Legs.AddRange(legs);
    }

    private IEnumerable<Leg> Translate(ClientRoute route, Leg leg)
    {
        var toPods = (
            from entry in mappings
            where entry.Period.Overlaps(leg.Period)
            let endpoint = HostPortRouting.Route([entry.Mapping], leg.Address, (byte)route.Protocol, route.Port)
            where endpoint is not null
            let packet = leg.Packet with { Target = new PacketEndpoint(null, endpoint.Value.Address), Port = endpoint.Value.Port }
            select new Leg(new ConnectionEnd(node, null, [endpoint.Value.Address], Period.Always), entry.Period.Intersect(leg.Period), packet)
            {
                Dialled = leg.Address,
            }).ToList();
        return toPods.Count == 0 ? [leg]
            : toPods.Concat(leg.Period.Except(toPods.Select(toPod => toPod.Period)).Select(rest => new Leg(leg.Target, rest, leg.Packet)));
    }
}
