using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Describes the resolvers' error responses, such as NXDOMAIN. Each run of one error is a plan with one route and one finding.</summary>
internal static class LookupErrors
{
    /// <param name="successes">Connections to the name, which end a run.</param>
    /// <returns>Ongoing runs first.</returns>
    public static List<RoutePlan> Plan(IEnumerable<Attempt> attempts, IReadOnlyCollection<Attempt> successes, DateTimeOffset end) =>
    [
        .. from lookup in attempts.Where(attempt => attempt.Flow.Lookup is not null).GroupBy(attempt => attempt.Flow.Lookup!)
           from errors in Attempt.SplitAtGaps(lookup)
           let finding = Describe(lookup.Key, errors, PeriodOf(errors, successes, end))
           orderby finding.Period.To descending, errors.Sum(error => error.Count) descending
           select PlanOf(errors[^1].Flow, finding),
    ];

    private static Period PeriodOf(List<Attempt> errors, IReadOnlyCollection<Attempt> successes, DateTimeOffset end)
    {
        var (start, last) = (errors[0].PreviousTime is null ? errors[0].Time : DateTimeOffset.MinValue, errors[^1].Time);
        if (FailurePeriods.IsRecurring(errors, FailurePeriods.IsInterleaved(errors, successes.Select(success => success.Time)), end))
            return Period.Since(start);
        // Only a few of a minute's successes have timestamps, and a later one does not show when connections recovered.
        var recoveries = successes.Where(success => success.Time > last).Select(success => success.PreviousTime is null ? success.Time : last);
        return new Period(start, recoveries.DefaultIfEmpty(end - last > Attempt.MaxGap ? last : DateTimeOffset.MaxValue).Min());
    }

    private static Finding Describe(FailedLookup lookup, List<Attempt> errors, Period period) =>
        new(Cause.Lookup, lookup, $"the DNS lookup fails with {lookup}", period)
        {
            Symptom = Symptom.LookupError,
            Failures = [.. errors],
            IsFoundNow = errors.TrueForAll(error => error.IsProbe),
            Remedy = lookup.Error switch
            {
                FailedLookup.NoSuchName => new Remedy("The resolver does not know the name. Check its spelling and its DNS record."),
                FailedLookup.NoAddress => new Remedy("The name exists, but has no A or AAAA record. Check its DNS records."),
                _ => new Remedy("Check the resolver and its upstream servers:", "kubectl logs -n kube-system -l k8s-app=kube-dns"),
            },
        };

    private static RoutePlan PlanOf(TrafficFlow flow, Finding finding)
    {
        var client = new ConnectionEnd(flow.Source.Node, flow.Source.Pod is null ? null : $"{flow.Source}", [flow.Source.Address], Period.Always);
        var route = new ClientRoute(client, flow.Source.Address, PacketProtocol.Udp, DnsLayout.DnsPort) { Findings = { finding } };
        var (from, to) = (new ResolvedEndpoint(flow.Source.WorkloadName, [client]), new ResolvedEndpoint(flow.Lookup!.Name, []) { Domain = flow.Lookup.Name });
        return new RoutePlan(new ConnectionQuery(from, to, null, null), [route], [], []) { Role = PlanRole.Lookup };
    }
}
