using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Follows a client that reads a Service's endpoints and connects to them itself, as ingress controllers and service meshes do.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class EndpointRoutes
{
    /// <summary>A route for each client and port with such attempts. A headless Service has no other kind, so its ordinary routes cover them.</summary>
    public static async Task<List<ClientRoute>> PlanAsync(
        EvidenceSource source, ConnectionQuery connection, IEnumerable<ConnectionEnd> clients, List<Attempt> attempts)
    {
        if (connection.Target is not { Address: null, Service: { Versions: [.., { Service: { Addresses.IsEmpty: false } service }] } timeline })
            return [];
        var portNames = service.Ports.Where(port => (connection.Port ?? port.Port) == port.Port).Select(port => port.Name).ToHashSet();
        var endpoints = timeline.Endpoints.Where(e => e.Port is { } port && (portNames.Contains(port.Name) || port.Port == connection.Port))
            .ToLookup(e => (e.Address, e.Port!.Protocol, e.Port.Port));
        // A denial behind kube-proxy lacks the Service too, and so does what an endpoint's node records. A node's own attempts include the kubelet's probes.
        var direct = attempts.FindAll(a => a is { Flow.Service: null, Outcome: not null } && a.Node == a.Flow.Source.Node
            && a.Protocol == (connection.Protocol ?? a.Protocol) && endpoints.Contains((a.Flow.Target.Address, a.Flow.Protocol, a.Flow.Port))
            && (a.Flow.Source.Pod is not null || a.Flow.Target.Node != a.Node));
        var (names, routes) = (new NameResolver(source), new List<ClientRoute>());
        foreach (var group in direct.GroupBy(a => (a.Flow.Source.Address, a.Protocol, a.Flow.Port), a => a.Flow.Target.Address))
        {
            var (from, protocol, port) = group.Key;
            foreach (var client in clients.Where(client => client.Addresses.Contains(from)))
            {
                var route = new ClientRoute(client, from, protocol, port) { Service = timeline, BypassesService = true };
                foreach (var address in group.Distinct())
                {
                    var owners = (await names.ResolveAddressAsync(address)).Instances;
                    route.Legs.AddRange(LegsTo(route, address, owners, endpoints[(address, (byte)protocol, port)]));
                }
                routes.Add(route);
            }
        }
        return routes;
    }

    /// <summary>Such a client may use a pod for as long as it exists, whether it is still an endpoint or not.</summary>
    private static IEnumerable<Leg> LegsTo(ClientRoute route, IpAddress address, IEnumerable<ConnectionEnd> owners, IEnumerable<EndpointPeriod> listed) =>
        from owner in owners
        where listed.Any(endpoint => endpoint.Period.Overlaps(owner.Period)) && owner.Period.Overlaps(route.Client.Period)
        select new Leg(owner, owner.Period.Intersect(route.Client.Period), PacketQuery.Between(route.Source, address, route.Protocol, route.Port));
}
