using Fabric.DomainNames;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Diagnoses the DNS lookup that precedes a connection.</summary>
internal static class DnsDiagnosis
{
    private const int MaxResolvers = 3;

    /// <summary>The number of pairs of a client and a resolver endpoint that are examined for each resolver.</summary>
    private const int MaxPairs = 16;

    /// <summary>Lists the connections (routes) to examine: those to the resolvers that the clients queried, or else to the cluster's DNS Service.</summary>
    /// <returns>Empty if the destination has no DNS name and no DNS query has failed.</returns>
    public static async Task<List<RoutePlan>> PlanAsync(EvidenceSource source, RoutePlan plan)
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
            plans.Add(await new RoutePlanner(source, MaxPairs).PlanAsync(new ConnectionQuery(clients, resolver, protocol, DnsLayout.DnsPort)));
        return plans;
    }

    /// <summary>The clients' failed lookups of the destination's name. For a Service that is its name in any namespace.</summary>
    public static IEnumerable<Attempt> FailedLookups(RoutePlan plan)
    {
        var target = plan.Connection.Target;
        var service = target.ServiceName ?? (target.Address is null ? target.Service?.Versions[^1].Service.Name : null);
        return plan.Attempts.Where(a => a.Flow.Lookup is { Name: var asked }
            && ($"{asked}.".StartsWith($"{target.Domain}.", StringComparison.Ordinal) || service is not null && ClusterNames.MayMean(asked, service)));
    }

    /// <summary>Groups the resolvers' error responses, such as NXDOMAIN, into incidents.</summary>
    /// <param name="successes">Connections to the name, which end an incident.</param>
    public static IEnumerable<Incident> ErrorIncidents(IEnumerable<Attempt> attempts, IEnumerable<Attempt> successes, DateTimeOffset end) =>
        from lookup in attempts.Where(attempt => attempt.Flow.Lookup is not null).GroupBy(attempt => attempt.Flow.Lookup!)
        from errors in OutcomeFindings.SplitAtGaps(lookup)
        let last = errors[^1]
        let count = errors.Sum(error => error.Count)
        let isIntermittent = FailurePeriods.IsInterleaved(errors, successes.Select(success => success.Time))
        let to = FailurePeriods.IsRecurring(errors, isIntermittent, end) ? null
            : successes.Where(success => success.Time > last.Time).Min(success => (DateTimeOffset?)EndOf(success, last))
                ?? (end - last.Time > OutcomeFindings.MaxGap ? last.Time : null)
        select new Incident(Cause.Lookup, $"the DNS lookup fails with {lookup.Key}", errors[0].PreviousTime is null ? errors[0].Time : null, to, count,
            [.. errors.Select(error => $"{error.Flow.Source.WorkloadName} → {lookup.Key.Name}").Distinct()], [],
            [$"The resolver {last.Flow.Target.Address} gave this answer {DiagnosisText.Count(count, "time")}, last at {DiagnosisText.Time(last.Time)}."],
            to is null ? RemedyFor(lookup.Key) : null) { IsDnsFailure = true, FailedLookup = last.Flow };

    /// <summary>Only a few of a minute's successes have timestamps, and a later one does not show when connections recovered.</summary>
    private static DateTimeOffset EndOf(Attempt success, Attempt error) => success.PreviousTime is null ? success.Time : error.Time;

    private static Remedy RemedyFor(FailedLookup lookup) => lookup.Error switch
    {
        FailedLookup.NoSuchName => new Remedy("The name does not exist. Check its spelling and its DNS record."),
        FailedLookup.NoAddress => new Remedy("The name exists, but has no A or AAAA record. Check its DNS records."),
        _ => new Remedy("Check the resolver and its upstream servers:", "kubectl logs -n kube-system -l k8s-app=kube-dns"),
    };
}
