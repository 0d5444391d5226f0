using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.WhatIf.Agent;

/// <summary>Follows a request through one state of the cluster: to a Service's endpoints, and through the policies of both ends.</summary>
/// <param name="now">Decides whether a Service's workloads are scaled to zero.</param>
/// <param name="team">The namespace whose user asks; null for the whole cluster.</param>
internal sealed class Router(ClusterState now, ClusterNodes nodes, string? team)
{
    /// <param name="client">The client's pod at this stage; null if the client is not a pod.</param>
    /// <param name="server">For a request without a Service, the server's pod of today; null if it is not a pod.</param>
    /// <param name="names">The domain names by which the client knows the requested address.</param>
    /// <returns>At least one leg.</returns>
    public List<Leg> Route(ClusterState state, Request request, Pod? client, Pod? server, ImmutableArray<string> names)
    {
        var requested = request.Frontend?.Address ?? request.Flow.RequestedAddress;
        state.Policies.Evaluator.NamesOf = connection => connection.Target == requested ? names : request.OtherNames(connection);
        if (EndOf(request, request.Client, client) is not { } source)
            return [Failed(default, NoAddress(client!, request))];
        if (request.Frontend is { } frontend)
            return RouteToService(state, request, source, frontend);
        var successor = server is null ? null : state.VersionOf(server);
        if (server is not null && successor is null)
        {
            var deleted = new Failure(Cause.NoPod, $"pod {server.Namespace}/{server.Info.Name} is deleted", "keep it until its clients use another server");
            return [Failed(source, deleted)];
        }
        if (EndOf(request, request.Server, successor) is not { } target)
            return [Failed(source, NoAddress(successor!, request))];
        // A host port, or a Service that is not known any more.
        var viaHost = request is { Proxy: ServiceScope.Off, Flow.Service: { Address: { } address } service } && request.Flow.TranslatedSource is not null
            ? new ConnectionTuple(source.Address, address, request.Flow.Protocol, service.Port) : (ConnectionTuple?)null;
        return [Check(state, request, source, target, request.Flow.Port, request.Flow.TranslatedSource, viaHost)];
    }

    private static Leg Failed(End client, Failure failure) => new(client, null, 0, failure);

    private static Failure NoAddress(Pod pod, Request request) => new(Cause.Unreachable,
        $"the new pods of {pod.Workload} have no {request.Flow.Target.Address.Family} address", "give their PodIPPool a subnet of that IP family");

    private static Failure Denied(PolicyVerdict denial) => new(Cause.Policy, denial.Reason) { Denial = denial };

    /// <returns>Null if the pod has no address of the request's family.</returns>
    private End? EndOf(Request request, RecordedEnd recorded, Pod? pod)
    {
        if (pod is null)
            return new End(recorded.End.Address, Node: recorded.End.Node?.Value);
        if (request.Flow.Network is not null || pod.Origin == PodOrigin.Unknown)
            return new End(recorded.End.Address, pod, pod.Node);
        var address = pod.Info.IsHostNetwork ? nodes.AddressOf(pod.Node, request.IsV6) : pod.HasMoved ? pod.AddressOf(request.IsV6) : recorded.End.Address;
        return address is null ? null : new End(address.Value, pod, pod.Origin == PodOrigin.New ? pod.Node : pod.Node ?? recorded.End.Node?.Value);
    }

    private List<Leg> RouteToService(ClusterState state, Request request, End client, Frontend frontend)
    {
        var service = state.Objects.Services.GetValueOrDefault(frontend.Service);
        var before = now.Objects.Services.GetValueOrDefault(frontend.Service);
        var outcomes = frontend.Kinds.Select(kind => ServiceChecks.FindPort(service, before, frontend, kind, request) switch
        {
            ({ } port, _) => RouteToEndpoints(state, request, client, service!, port, kind),
            (_, var failure) => [Failed(client, failure!)],
        }).ToList();
        var failing = outcomes.Where(legs => legs.TrueForAll(leg => leg.Server is null)).ToList();
        if (failing.Count == 0 || failing.Count == outcomes.Count)
            return outcomes[0];
        // With several ways in, the client may have used one that still works.
        var failure = failing[0][0].Failure!;
        var uncertain = failure with { IsCertain = false, Reason = $"{failure.Reason}, and the records don't show which of its addresses the client used" };
        return [.. outcomes.Except(failing).First(), Failed(client, uncertain)];
    }

    private List<Leg> RouteToEndpoints(ClusterState state, Request request, End client, Service service, ServicePort port, FrontendKind kind)
    {
        var isScaledToZero = now.Objects.Services.GetValueOrDefault(service.Id) is { Selector: not null } current && !now.SelectedBy(current).Any();
        var groups = state.EndpointsOf(service, port, request.IsV6, includesDormant: isScaledToZero);
        if (groups.IsEmpty)
            return [Failed(client, ServiceChecks.NoEndpoint(state, now, service, port))];
        var (isFromPod, isExternal) = (client.PolicyPod is not null, request.Flow.Source.Node != request.Node);
        var entry = isExternal ? request.Node.Value : client.Node;
        // A LoadBalancer IP is announced by a node with endpoints, so only a node port or a ClusterIP pins the entry node.
        var isLocal = !service.IsHeadless && (kind == FrontendKind.ClusterIp ? service.InternalPolicy == TrafficPolicy.Local
            : kind == FrontendKind.NodePort && isExternal && service.ExternalPolicy == TrafficPolicy.Local);
        var usesKubeProxy = kind == FrontendKind.ClusterIp ? request.Proxy == ServiceScope.Off
            : ServiceMasquerade.UsesKubeProxy(request.Proxy, kind == FrontendKind.NodePort, isFromPod);
        var viaHost = usesKubeProxy && kind != FrontendKind.ClusterIp && request.Frontend!.Address is { } address
            ? new ConnectionTuple(client.Address, address, request.Flow.Protocol, request.Frontend.RequestedPort) : (ConnectionTuple?)null;
        var legs = new List<Leg>();
        foreach (var group in groups)
        {
            // One endpoint on the entry node and one elsewhere stand for the group. A DaemonSet has a pod on every node.
            var isEverywhere = group.Ends[0].Pod is { ControllerKind: EvaluatedKind.DaemonSet } pod && (entry is null || pod.Node is null);
            var local = isEverywhere ? [group.Ends[0]] : entry is null ? [] : group.On(entry).OrderBy(end => IsSamePod(end, client)).Take(1).ToArray();
            var remote = isLocal ? [] : group.Ends.Where(end => entry is null || end.Node != entry).Take(1).ToArray();
            // Clients get a headless Service's endpoints from DNS, and connect to them at the port that they asked for before.
            var number = service.IsHeadless ? request.Frontend!.Port : group.Port;
            foreach (var (end, isRemote) in local.Select(end => (end, false)).Concat(remote.Select(end => (end, true))))
                legs.Add(Check(state, request, client, end, number, MasqueradeOf(isRemote), viaHost));
        }
        var isPlacementKnown = entry is not null && groups.All(group => group.Ends.All(end => end.Node is not null));
        return legs.Count > 0 ? legs : [Failed(client, ServiceChecks.NoLocalEndpoint(kind, entry, isPlacementKnown))];

        IpAddress? MasqueradeOf(bool isRemote)
        {
            if (kind == FrontendKind.ClusterIp)
                return request.Flow.IsPolicyExempt ? null : request.Flow.TranslatedSource;
            return ServiceMasquerade.Applies(service.ExternalPolicy, usesKubeProxy, isExternal, isRemote)
                ? nodes.GatewayOf(entry, request.IsV6) ?? request.Flow.TranslatedSource : null;
        }
    }

    private static bool IsSamePod(End one, End other) =>
        one.Pod is not null && (one.Pod.Namespace, one.Pod.Info.Name) == (other.Pod?.Namespace, other.Pod?.Info.Name);

    /// <param name="masquerade">The address that the server sees; null for the client's own.</param>
    /// <param name="viaHost">The connection as the bridge passes it to kube-proxy, if the client's policies see it.</param>
    private Leg Check(ClusterState state, Request request, End client, End server, ushort port, IpAddress? masquerade, ConnectionTuple? viaHost)
    {
        var (protocol, network) = (request.Flow.Protocol, request.Flow.Network);
        var leg = new Leg(client, server, port) { IsMasqueraded = masquerade is not null && server.PolicyPod is not null };
        var isOwnNode = client is { PolicyPod: null, Node: not null } && client.Node == server.Node && (masquerade is null || request.Flow.IsPolicyExempt);
        if (IsSamePod(client, server) && request.Frontend is not null || isOwnNode && network is null)
            return leg;
        var direct = new ConnectionTuple(client.Address, server.Address, protocol, port);
        // A masqueraded connection returns to the bridge without its client.
        (End Peer, ConnectionTuple Connection)[] outgoing = viaHost is not { } requested ? [(server, direct)]
            : [(new End(requested.Target, Node: nodes.OwnerOf(requested.Target)), requested), .. masquerade is null ? new[] { (server, direct) } : []];
        foreach (var (peer, connection) in outgoing)
        {
            leg = leg with { Egress = state.Policies.Evaluate(client, PolicyDirection.Egress, peer, connection, network) };
            // A NetworkPolicy can't keep a pod from its own node, but a Deny rule can.
            var isToOwnNode = peer is { PolicyPod: null, Node: not null } && peer.Node == client.Node && network is null;
            if (leg.Egress is { IsAllowed: false } denial && !(denial.Outcome == PolicyOutcome.NoRule && isToOwnNode))
                return leg with { Failure = Denied(denial) };
        }
        if (SourceAddresses.FindDrop(state.Objects, nodes, request, client, server) is { } drop)
            return leg with { Failure = drop };
        // A team must not learn how another namespace's policies treat labels that it has made up.
        if (team is not null && server.Pod?.Namespace != team)
            return leg;
        var seen = masquerade is { } address ? new End(address)
            : client is { Pod.Info.IsHostNetwork: true } ? new End(nodes.HostSourceOf(client.Node, request.IsV6) ?? client.Address) : client;
        var ingress = state.Policies.Evaluate(server, PolicyDirection.Ingress, seen, direct with { Source = seen.Address }, network);
        return leg with { Ingress = ingress, Failure = ingress is { IsAllowed: false } ? Denied(ingress) : null };
    }
}
