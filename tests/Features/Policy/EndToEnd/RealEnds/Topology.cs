namespace Fabric.EndToEnd.RealEnds;

/// <summary>The lab's Services and domain names, and all routes that lead to exactly one server.</summary>
internal sealed class Topology
{
    /// <summary>The external network with a small path MTU. Only pods talk to it: a node would apply that MTU to the node that translates for it.</summary>
    public const string Narrow = "narrow";

    private readonly IReadOnlyList<EndToEndNode> _nodes;

    public Topology(IReadOnlyList<EndToEndNode> nodes, IReadOnlyList<End> ends)
    {
        (_nodes, Ends) = (nodes, ends);
        (string Name, bool IsLocal, End[] Endpoints)[] services =
        [
            .. ends.Where(end => end.Name != Narrow).Select(end => ($"{end}-cluster", false, new[] { end })),
            .. ends.Where(end => end.Node is not null).Select(end => ($"{end}-local", true, new[] { end })),
            ("every-node", true, [.. Pods.DistinctBy(pod => pod.Node)]),
        ];
        Services = [.. services.Select((service, number) => new LabService(number, service.Name, service.IsLocal, service.Endpoints))];
        Routes =
        [
            .. from route in ends.SelectMany(RoutesOf)
               where route.Client != route.Server || IsHairpin(route)
               where route.Client.Name != Narrow || route.Server.Kind == EndKind.Pod
               select route,
        ];
        Zone = Routes.Where(route => NameOf(route) is not null).DistinctBy(NameOf).ToDictionary(route => NameOf(route)!, route => route.Address);
    }

    public IReadOnlyList<End> Ends { get; }

    public IReadOnlyList<End> Pods => OfKind(EndKind.Pod);

    public IReadOnlyList<LabService> Services { get; }

    public IReadOnlyList<Route> Routes { get; }

    public IReadOnlyDictionary<string, DualAddress> Zone { get; }

    /// <summary>The first of a pod's host ports, by its position on its node.</summary>
    public static int HostPortAt(int position) => 7000 + 2 * position;

    /// <summary>The name of a route's address; null if it has none.</summary>
    public static string? NameOf(Route route) => route switch
    {
        { Dialled: Dialled.Server } => NameOf(route.Server),
        { Dialled: Dialled.NodePort or Dialled.HostPort } => $"{route.Entry!.Lab.Name}.servers.test",
        { Service.IsLocal: false } => $"{route.Server}.{route.Dialled}.test".ToLowerInvariant(),
        _ => null,
    };

    /// <summary>The name of a server's own address.</summary>
    public static string NameOf(End server) => $"{server}.servers.test";

    public IReadOnlyList<End> OfKind(EndKind kind) => [.. Ends.Where(end => end.Kind == kind)];

    private static bool IsHairpin(Route route) => route is { Client.Kind: EndKind.Pod, Dialled: not Dialled.Server };

    private IEnumerable<Route> RoutesOf(End client) =>
    [
        .. Ends.Where(server => client.Kind == EndKind.Pod || server.Kind == EndKind.Pod)
            .Select(server => new Route(client, server, Dialled.Server, server.Address, TargetPort.Open)),
        .. Pods.GroupBy(pod => pod.Node!).SelectMany(pods => pods.Select((pod, position) =>
            new Route(client, pod, Dialled.HostPort, DualAddress.Of(pods.Key), HostPortAt(position)) { Entry = pods.Key })),
        .. Services.SelectMany(service => RoutesOf(client, service)).OfType<Route>(),
    ];

    /// <remarks>Kubernetes applies externalTrafficPolicy only to clients that come from outside the entry node.</remarks>
    private IEnumerable<Route?> RoutesOf(End client, LabService service)
    {
        foreach (var node in _nodes)
            yield return To(Dialled.NodePort, DualAddress.Of(node), node, node == client.Node ? service.Endpoints : EndpointsAt(node));
        if (client.Node is { } own)
        {
            yield return To(Dialled.ClusterIp, service.ClusterIp, null, EndpointsAt(own));
            yield return To(Dialled.LoadBalancerIp, service.LoadBalancerIp, null, service.Endpoints);
            yield return To(Dialled.ExternalIp, service.ExternalIp(_nodes[0]), null, service.Endpoints);
            yield break;
        }

        var announcers = _nodes.Where(node => RackLab.RackOf(node) == 0);
        yield return To(Dialled.LoadBalancerIp, service.LoadBalancerIp, null, [.. announcers.SelectMany(EndpointsAt).Distinct()]);
        foreach (var node in _nodes)
            yield return To(Dialled.ExternalIp, service.ExternalIp(node), node, EndpointsAt(node));

        IReadOnlyList<End> EndpointsAt(EndToEndNode node) => [.. service.Endpoints.Where(endpoint => !service.IsLocal || endpoint.Node == node)];

        Route? To(Dialled dialled, DualAddress address, EndToEndNode? entry, IReadOnlyList<End> endpoints) => endpoints is [var server]
            ? new Route(client, server, dialled, address, dialled == Dialled.NodePort ? service.NodePort : LabService.Port) { Service = service, Entry = entry }
            : null;
    }
}
