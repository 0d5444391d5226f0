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
        state.Policies.Evaluator.NamesOf = connection =>
            nodes.IsInCluster(connection.Target) ? [] : connection.Target == requested ? names : request.OtherNames(connection);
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
        return [Check(state, request, source, target, request.Flow.Port)];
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
        var dialled = request.Frontend!;
        // The bridge leaves a ClusterIP alone if the node itself has it, as with NodeLocal DNSCache.
        if (request.Flow.Target is { Kind: TrafficEndKind.Node, Address: var local } && service.ClusterIps.Contains(local))
            return [Check(state, request, client, new End(local, Node: client.Node), dialled.Port)];
        var isScaledToZero = now.Objects.Services.GetValueOrDefault(service.Id) is { Selector: not null } current && !now.SelectedBy(current).Any();
        var groups = state.EndpointsOf(service, port, request.IsV6, includesDormant: isScaledToZero);
        if (groups.IsEmpty)
            return [Failed(client, ServiceChecks.NoEndpoint(state, now, service, port))];
        var choice = new EndpointChoice(request, client, service, kind, nodes);
        var legs = new List<Leg>();
        foreach (var ((end, targetPort), source) in choice.Among(groups))
        {
            // Clients get a headless Service's endpoints from DNS, and connect to them at the port that they asked for before.
            var number = service.IsHeadless ? dialled.Port : targetPort;
            var seen = source == SeenSource.EntryHost ? nodes.HostSourceOf(client.Node, request.IsV6) : null;
            legs.Add(Check(state, request, client, end, number, seen, isTranslatedByHost: service is { HasOtherProxy: true, IsHeadless: false }));
        }
        if (legs.Count == 0)
            return [Failed(client, ServiceChecks.NoLocalEndpoint(kind, choice.EntryNode, choice.IsPlacementKnown(groups)))];
        return choice.HasUnknownHints(groups) && legs.Exists(leg => leg.Failure is null) ? legs.ConvertAll(DoubtFailure) : legs;

        static Leg DoubtFailure(Leg leg) => leg.Failure is not { } failure ? leg : leg with
        {
            Failure = failure with { IsCertain = false, Reason = $"{failure.Reason}, unless topology hints keep the client away" },
        };
    }

    /// <param name="seenSource">The address that the server sees; null for the client's own.</param>
    /// <param name="isTranslatedByHost">Whether another proxy serves the Service. Egress rules then apply to the dialled address.</param>
    private Leg Check(ClusterState state, Request request, End client, End server, ushort port, IpAddress? seenSource = null, bool isTranslatedByHost = false)
    {
        var (protocol, network) = (request.Flow.Protocol, request.Flow.Network);
        var leg = new Leg(client, server, port);
        var isHairpin = client.IsSamePod(server) && (request.Frontend is not null || request.Flow.Service is not null) && !isTranslatedByHost;
        var isFromOwnNode = client is { PolicyPod: null, Node: not null } && client.Node == server.Node && network is null;
        if (isHairpin || isFromOwnNode)
            return leg;
        var direct = new ConnectionTuple(client.Address, server.Address, protocol, port);
        var (peer, outgoing) = isTranslatedByHost && request.Frontend is { Address: { } address } frontend
            ? (new End(address, Node: nodes.OwnerOf(address)), direct with { Target = address, Port = frontend.RequestedPort })
            : (server, direct);
        leg = leg with { Egress = state.Policies.Evaluate(client, PolicyDirection.Egress, peer, outgoing, network) };
        if (leg.Egress is { IsAllowed: false } denial)
            return leg with { Failure = Denied(denial) };
        if (SourceAddresses.FindDrop(state.Objects, nodes, request, client, server) is { } drop)
            return leg with { Failure = drop };
        // A team must not learn how another namespace's policies treat labels that it has made up.
        if (team is not null && server.Pod?.Namespace != team)
            return leg;
        var isHostNetwork = client is { Pod.Info.IsHostNetwork: true };
        var seen = seenSource is not null || isHostNetwork ? new End(seenSource ?? nodes.HostSourceOf(client.Node, request.IsV6) ?? client.Address) : client;
        var ingress = state.Policies.Evaluate(server, PolicyDirection.Ingress, seen, direct with { Source = seen.Address }, network);
        return leg with { Ingress = ingress, Failure = ingress is { IsAllowed: false } ? Denied(ingress) : null };
    }
}
