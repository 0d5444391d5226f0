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
        var queries = plan.Attempts.FindAll(attempt => attempt is { RequestedPort: DnsLayout.DnsPort, Protocol: PacketProtocol.Udp, Flow.Lookup: null });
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
        foreach (var resolver in resolvers.OfType<ResolvedEndpoint>())
            plans.Add(await new RoutePlanner(source, MaxPairs).PlanAsync(new ConnectionQuery(clients, resolver, PacketProtocol.Udp, DnsLayout.DnsPort)));
        return plans;
    }

    /// <summary>The clients' failed lookups of the destination's name. For a Service that is any name which begins with its own, in any namespace.</summary>
    public static IEnumerable<Attempt> FailedLookups(RoutePlan plan)
    {
        var target = plan.Connection.Target;
        var name = target.Domain ?? (target.Address is null ? target.Service?.Versions[^1].Service.Name : null);
        return plan.Attempts.Where(a => name is not null && a.Flow.Lookup is { Name: var asked }
            && ($"{asked}.".StartsWith($"{name}.", StringComparison.Ordinal)
                || name.StartsWith($"{asked}.", StringComparison.Ordinal) && target.Service is not null));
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
            : successes.Where(success => success.Time > last.Time).Min(success => (DateTimeOffset?)success.Time)
                ?? (end - last.Time > OutcomeFindings.MaxGap ? last.Time : null)
        select new Incident(Cause.Lookup, $"the DNS lookup fails with {lookup.Key}", errors[0].PreviousTime is null ? errors[0].Time : null, to, count,
            [.. errors.Select(error => $"{error.Flow.Source.WorkloadName} → {lookup.Key.Name}").Distinct()], [],
            [$"The resolver {last.Flow.Target.Address} gave this answer {DiagnosisText.Count(count, "time")}, last at {DiagnosisText.Time(last.Time)}."],
            to is not null ? null : lookup.Key.Error == FailedLookup.NoSuchName ? new Remedy("The name does not exist. Check its spelling and its DNS record.")
                : new Remedy("Check the resolver and its upstream servers:", "kubectl logs -n kube-system -l k8s-app=kube-dns"))
        { IsDnsFailure = true };
}
