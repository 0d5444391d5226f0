using Fabric.DomainNames;
using Fabric.FlowRecords;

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
        var hasFailed = lookups.Count > 0 && (await LateAnswersAsync(source, plan)).Count > 0
            || plan.Attempts.Exists(a => a.Flow.Lookup is { Error: not FailedLookup.NoSuchName }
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

    /// <summary>An answer that comes after the client has given up is a success to conntrack. Only the client's kernel counts it as undelivered.</summary>
    public static async Task<List<NetworkError>> LateAnswersAsync(EvidenceSource source, RoutePlan plan)
    {
        var clients = plan.Routes.Select(route => route.Client).Where(client => client is { Pod: not null, Node: not null }).Distinct().ToList();
        var errors = new NetworkErrorFindings(source, await source.QueryAsync(clients.Select(c => c.Node!.Value), EvidenceRoutes.Node, _ => source.Range));
        return [.. clients.SelectMany(client => errors.ErrorsOf(client, Period.Since(source.Range.Since)))
            .Where(e => e.Kind == NetworkErrorKind.LateDatagrams)];
    }

    /// <summary>The incidents of upstream servers during which the clients' answers came too late, and no other lookup failure was recorded.</summary>
    public static IEnumerable<Incident> SlowLookups(List<Incident> upstream, List<NetworkError> lateAnswers, List<Incident> known) =>
        from cause in upstream
        let period = new Period(cause.From ?? DateTimeOffset.MinValue, cause.To ?? DateTimeOffset.MaxValue)
        let late = lateAnswers.FindAll(error => period.Contains(error.Last, 2 * Attempt.Tolerance) || period.Contains(error.First))
        where late.Count > 0 && cause.Attempts > 0 && !known.Exists(lookup => Overlap(lookup, cause))
        let count = late.Sum(error => error.Count)
        select Explain(new Incident(Cause.Lookup, "its DNS lookups time out", cause.From, cause.To, count, [], [],
            [$"{DiagnosisText.Count(count, "datagram")} reached the client after it had closed the socket."], null) { IsDnsFailure = true }, [cause]);

    private static bool Overlap(Incident one, Incident other) => !(other.From - one.To > Attempt.Tolerance) && !(one.From - other.To > Attempt.Tolerance);

    /// <param name="upstream">The incidents of the resolvers' own connections.</param>
    public static Incident Explain(Incident lookup, List<Incident> upstream)
    {
        // A resolver answers as soon as its upstream server does, which flow records see only at its next query.
        var cause = upstream.Find(other => other.Attempts > 0 && Overlap(lookup, other));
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
