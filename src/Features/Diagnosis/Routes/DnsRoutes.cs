using Fabric.DomainNames;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Plans the routes of the DNS lookup that precedes a connection: to the resolvers, and from them to their upstream servers.</summary>
internal static class DnsRoutes
{
    private const int MaxResolvers = 3, MaxUpstreams = 3;

    /// <summary>The number of pairs of a client and a server that are examined for each resolver, and for each upstream server.</summary>
    private const int MaxPairs = 16, MaxUpstreamPairs = 4;

    private const ushort DnsOverTlsPort = 853;

    /// <summary>Plans the connections to the resolvers that the clients queried, or else to the cluster's DNS Service.</summary>
    /// <returns>Empty if the destination has no DNS name and no DNS query has failed.</returns>
    public static async Task<List<RoutePlan>> ToResolversAsync(EvidenceSource source, RoutePlan plan)
    {
        var (names, clients, target) = (new NameResolver(source), plan.Connection.Source, plan.Connection.Target);
        var queries = plan.Attempts.FindAll(attempt => attempt is { RequestedPort: DnsLayout.DnsPort, Flow.Lookup: null });
        // Applications find a Service by its DNS name, so failed DNS queries matter even if the user named the Service and not a domain.
        var isLookupImplied = target is { Service: not null, Address: null } && (queries.Exists(query => !query.IsSuccess) || FailedLookups(plan).Any())
            && !plan.Routes.Exists(route => route.Port == DnsLayout.DnsPort);
        if (target.Domain is null && !isLookupImplied || clients.Instances.All(client => client.Pod is null))
            return [];
        var resolvers = new List<ResolvedEndpoint?>();
        foreach (var flow in queries.Select(query => query.Flow).Reverse().DistinctBy(flow => flow.Service?.Name ?? $"{flow.RequestedAddress}")
            .Take(MaxResolvers))
            resolvers.Add(await names.ResolveFlowTargetAsync(flow));
        if (resolvers.Count == 0)
            resolvers.Add(await names.FindClusterDnsAsync());
        var plans = new List<RoutePlan>();
        // A client repeats its query by TCP if the answer is truncated.
        PacketProtocol[] protocols = queries.Exists(query => query is { Protocol: PacketProtocol.Tcp, IsSuccess: false })
            ? [PacketProtocol.Udp, PacketProtocol.Tcp]
            : [PacketProtocol.Udp];
        foreach (var (resolver, protocol) in resolvers.OfType<ResolvedEndpoint>().SelectMany(_ => protocols, (resolver, protocol) => (resolver, protocol)))
        {
            var connection = new ConnectionQuery(clients, resolver, protocol, DnsLayout.DnsPort);
            plans.Add(await new RoutePlanner(source, MaxPairs).PlanAsync(connection) with { Role = PlanRole.Resolver });
        }
        return plans;
    }

    /// <summary>Plans the resolvers' own connections that have failed. The cluster's names need none.</summary>
    /// <param name="lookups">The connections from the clients to their resolvers.</param>
    public static async Task<List<RoutePlan>> ToUpstreamsAsync(EvidenceSource source, RoutePlan plan, List<RoutePlan> lookups)
    {
        var resolvers = lookups.SelectMany(lookup => lookup.Routes).SelectMany(route => route.Legs).Where(leg => leg.Target.Node is not null)
            .Select(leg => leg.Target).DistinctBy(end => end.Addresses[0]).ToList();
        var isClusterName = plan.Connection.Target is { Service: not null, Address: null } or { Instances: [{ Pod: not null }, ..] };
        // A team (a namespace-scoped user) can't see another namespace's connections.
        if (isClusterName || resolvers.Count == 0 || source.Team is not null)
            return [];
        var pods = (await source.QueryAsync(resolvers.Select(end => end.Node!.Value), EvidenceRoutes.Node, _ => source.Range)).Values
            .SelectMany(node => node.Pods).Where(pod => resolvers.Exists(end => pod.Addresses.Contains(end.Addresses[0]))).ToList();
        var records = await source.QueryAsync(pods.Select(pod => pod.Node!.Value), EvidenceRoutes.Attempts, _ => source.Range with { OnlyFailed = true });
        var failures = Attempt.Extract(records, source.Range).Where(a => a is { Flow.Lookup: null, RequestedPort: DnsLayout.DnsPort or DnsOverTlsPort }
            && pods.Exists(pod => pod.Node == a.Node && pod.Addresses.Contains(a.Flow.Source.Address)));
        var (names, plans) = (new NameResolver(source), new List<RoutePlan>());
        foreach (var last in failures.Reverse().DistinctBy(a => a.Flow.RequestedAddress).Take(MaxUpstreams))
        {
            var connection = new ConnectionQuery(new ResolvedEndpoint(last.Flow.Source.WorkloadName, [.. pods]), await names.ResolveFlowTargetAsync(last.Flow),
                last.Protocol, last.RequestedPort);
            plans.Add(await new RoutePlanner(source, MaxUpstreamPairs).PlanAsync(connection) with { Role = PlanRole.Upstream });
        }
        return plans;
    }

    /// <summary>The clients' failed lookups of the destination's name. For a Service that is its name in any namespace.</summary>
    public static IEnumerable<Attempt> FailedLookups(RoutePlan plan)
    {
        var target = plan.Connection.Target;
        var service = target.ServiceName ?? (target.Address is null ? target.Service?.Versions[^1].Service.Name : null);
        return plan.Attempts.Where(a => a.Flow.Lookup is { Name: var asked }
            && ($"{asked}.".StartsWith($"{target.Domain}.", StringComparison.Ordinal) || service is not null && ClusterName.MayMean(asked, service)));
    }
}
