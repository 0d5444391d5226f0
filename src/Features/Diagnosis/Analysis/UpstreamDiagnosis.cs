using Fabric.DomainNames;

namespace Fabric.Diagnosis;

/// <summary>Explains a resolver's errors and silence with its own failing connections to upstream servers.</summary>
internal static class UpstreamDiagnosis
{
    private const int MaxUpstreams = 3, MaxPairs = 4;
    private const ushort DnsOverTlsPort = 853;

    /// <param name="lookups">The connections from the clients to their resolvers.</param>
    /// <returns>The resolvers' connections that have failed; none if all lookups were answered.</returns>
    public static async Task<List<RoutePlan>> PlanAsync(EvidenceSource source, RoutePlan plan, List<RoutePlan> lookups)
    {
        var hasFailed = plan.Attempts.Exists(a => a.Flow.Lookup is { Error: not FailedLookup.NoSuchName }
            || a is { IsSuccess: false, Flow.Lookup: null, RequestedPort: DnsLayout.DnsPort });
        var resolvers = lookups.SelectMany(lookup => lookup.Routes).SelectMany(route => route.Legs).Where(leg => leg.Target.Node is not null)
            .Select(leg => leg.Target).DistinctBy(end => end.Addresses[0]).ToList();
        // A team (a namespace-scoped user) can't see another namespace's connections.
        if (!hasFailed || resolvers.Count == 0 || source.Team is not null)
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
            plans.Add(await new RoutePlanner(source, MaxPairs).PlanAsync(connection));
        }
        return plans;
    }

    /// <param name="upstream">The incidents of the resolvers' own connections.</param>
    public static Incident Explain(Incident lookup, List<Incident> upstream)
    {
        // A resolver answers as soon as its upstream server does, which flow records see only at its next query.
        var cause = upstream.Find(other => other.Attempts > 0
            && !(other.From - lookup.To > Attempt.Tolerance) && !(lookup.From - other.To > Attempt.Tolerance));
        if (cause is null || lookup.Cause is not (Cause.Lookup or Cause.NoAnswer) || lookup.Reason.Contains(FailedLookup.NoSuchName, StringComparison.Ordinal))
            return lookup;
        return lookup with
        {
            Reason = $"{lookup.Reason}, and the resolver can't reach its upstream server: {cause.Reason}",
            Changes = cause.Changes,
            Evidence =
                [.. lookup.Evidence, $"The resolver's own connections fail {cause.PeriodText}: {DiagnosisText.List(cause.Connections)}.", .. cause.Evidence],
            LikelyCause = cause.LikelyCause,
            Remedy = lookup.To is null ? cause.Remedy ?? lookup.Remedy : null,
        };
    }
}
