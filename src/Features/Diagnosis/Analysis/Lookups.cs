using Fabric.DomainNames;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Diagnoses the DNS lookup that precedes a connection.</summary>
internal static class Lookups
{
    private const int MaxResolvers = 3, MaxLegs = 16;

    /// <summary>Plans routes to the resolvers that the clients queried, or else to the cluster's DNS Service.</summary>
    /// <returns>Empty if the destination has no DNS name and no DNS query has failed.</returns>
    public static async Task<List<RoutePlan>> PlanAsync(EvidenceSource source, RoutePlan plan)
    {
        var (names, clients, target) = (new NameResolver(source), plan.Connection.Source, plan.Connection.Target);
        var queries = plan.Attempts.FindAll(attempt => attempt is { RequestedPort: DnsLayout.DnsPort, Protocol: PacketProtocol.Udp, Flow.Lookup: null });
        // Applications find a Service by its name.
        var isImplied = target is { Service: not null, Address: null } && queries.Exists(query => !query.IsSuccess)
            && !plan.Routes.Exists(route => route.Port == DnsLayout.DnsPort);
        if (target.Domain is null && !isImplied || clients.Ends.All(client => client.Pod is null))
            return [];
        var resolvers = new List<Party?>();
        foreach (var flow in queries.Select(query => query.Flow).Reverse().DistinctBy(flow => flow.Service?.Name ?? $"{flow.RequestedAddress}")
            .Take(MaxResolvers))
            resolvers.Add(await names.TargetOfAsync(flow));
        if (resolvers.Count == 0)
            resolvers.Add(await names.ClusterDnsAsync());
        var plans = new List<RoutePlan>();
        foreach (var resolver in resolvers.OfType<Party>())
            plans.Add(await new RoutePlanner(source, MaxLegs).PlanAsync(new Connection(clients, resolver, PacketProtocol.Udp, DnsLayout.DnsPort)));
        return plans;
    }

    /// <summary>Groups the resolvers' error responses, such as NXDOMAIN, into incidents.</summary>
    /// <param name="successes">Connections to the name, which end an incident.</param>
    public static IEnumerable<Incident> Errors(IEnumerable<Attempt> attempts, IEnumerable<Attempt> successes, DateTimeOffset end) =>
        from same in attempts.Where(attempt => attempt.Flow.Lookup is not null).GroupBy(attempt => attempt.Flow.Lookup!)
        from errors in OutcomeFindings.Episodes(same)
        let last = errors[^1]
        let count = errors.Sum(error => error.Count)
        let to = successes.Where(success => success.Time > last.Time).Min(success => (DateTimeOffset?)success.Time)
            ?? (end - last.Time > OutcomeFindings.MaxPause ? last.Time : null)
        select new Incident(Cause.Lookup, $"the DNS lookup fails with {same.Key}", errors[0].Previous is null ? errors[0].Time : null, to, count,
            [.. errors.Select(error => $"{error.Flow.Source.WorkloadName} → {same.Key.Name}").Distinct()], [],
            [$"The resolver {last.Flow.Target.Address} gave this answer {Wording.Count(count, "time")}, last at {Wording.Time(last.Time)}."],
            to is not null ? null : same.Key.Error == FailedLookup.NoSuchName ? new Remedy("The name does not exist. Check its spelling and its DNS record.")
                : new Remedy("Check the resolver and its upstream servers:", "kubectl logs -n kube-system -l k8s-app=kube-dns"))
        { IsOfLookup = true };
}
