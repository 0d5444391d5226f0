using System.Collections.Immutable;

namespace Fabric.Diagnosis;

/// <summary>Orders a survey by what worked until recently, and folds the failures that a healthy cluster has too.</summary>
internal sealed class SurveyRanking(EvidenceQuery range, DateTimeOffset end, ClientHistory history)
{
    /// <summary>An outage that began within this time is probably the one that the user is looking for.</summary>
    private static readonly TimeSpan s_recent = TimeSpan.FromMinutes(15);

    /// <summary>The order in which to diagnose connections, if there are too many for all.</summary>
    public List<SurveyedConnection> Prioritize(List<SurveyedConnection> connections)
    {
        var ranked = connections
            .OrderByDescending(c => (Urgency(c.Successes.LastOrDefault()?.Time, c.Failures.LastOrDefault()?.Time), c.FailureCount)).ToList();
        var broken = ranked.FindAll(c => c.Noise is null && c.HasWorked && c.IsFailingAt(end));
        var others = ranked.Except(broken).ToLookup(c => c.Noise is null);
        // One server's many clients, or many standing denials, must not use up all places.
        return
        [
            .. Interleave(broken, c => c.TargetName),
            .. Interleave(others[true], c => (c.IsFailingAt(end), c.Failures.Count > 0)),
            .. Interleave(others[false], c => c.Noise),
        ];
    }

    /// <param name="diagnosed">The connections that were diagnosed, by their plans.</param>
    /// <param name="all">Also those that were not.</param>
    /// <param name="errors">The resolvers' error responses.</param>
    public (ImmutableArray<Incident> Incidents, ImmutableArray<FoldedFailures> Folded) Rank(
        IReadOnlyDictionary<RoutePlan, SurveyedConnection> diagnosed, List<SurveyedConnection> all, List<RoutePlan> errors)
    {
        // Noise is merged separately. Otherwise a standing denial would give its date to a new one by the same policy.
        var merged = (from kind in Incidents.FindingsOf(diagnosed.Keys).GroupBy(part => NoiseOf(diagnosed[part.Plan], part.Finding))
                      from parts in Incidents.Group(kind)
                      let connections = parts.Select(part => diagnosed[part.Plan]).Distinct().ToList()
                      let incident = Incidents.Merge(parts, range.Since)
                      where incident.HadAttempts || incident.Cause is Cause.Mtu or Cause.SwitchDown or Cause.ConntrackFull or Cause.NodeDown
                      select (Incident: incident with { FoldedAs = kind.Key, LastSuccess = LastSuccessOf(connections, incident) }, connections)).ToList();
        var incidents = merged.Select(p => p.Incident).Concat(LookupIncidents(errors)).ToList();
        var hasOutage = incidents.Exists(incident => incident is { To: null, FoldedAs: null, LastSuccess: not null });
        var denied = merged.Where(p => p.Incident.FoldedAs == NoiseKind.AlwaysDenied).SelectMany(p => p.connections).ToHashSet();
        var noise = all.GroupBy(c => denied.Contains(c) ? NoiseKind.AlwaysDenied : c.Noise).Where(kind => IsFolded(kind.Key)).OrderBy(kind => kind.Key);
        var ordered = incidents.Select(incident => IsFolded(incident.FoldedAs) ? incident : incident with { FoldedAs = null })
            .OrderByDescending(i => (i.To is null, i.FoldedAs is null, Urgency(i.LastSuccess, i.LastFailure), i.From is not null, i.Attempts));
        return ([.. ordered], [.. noise.Select(kind => new FoldedFailures(kind.Key!.Value, Describe(kind.Key.Value, [.. kind])))]);

        // A first deployment with a wrong policy or port looks like these two kinds, so only an outage displaces them.
        bool IsFolded(NoiseKind? kind) => kind is NoiseKind.AlwaysDenied or NoiseKind.AddressScan ? hasOutage : kind is not null;
    }

    private static NoiseKind? NoiseOf(SurveyedConnection connection, Finding finding) =>
        connection.Noise ?? (finding.Cause == Cause.Policy && connection.Successes.Count == 0 ? NoiseKind.AlwaysDenied : null);

    private static DateTimeOffset? LastSuccessOf(List<SurveyedConnection> connections, Incident incident) => connections
        .SelectMany(connection => connection.Successes).Where(success => !(success.Time >= incident.To)).Max(success => (DateTimeOffset?)success.Time);

    /// <summary>Takes the first of each group, then the second of each, and so on.</summary>
    private static IEnumerable<SurveyedConnection> Interleave<TKey>(IEnumerable<SurveyedConnection> connections, Func<SurveyedConnection, TKey> groupOf) =>
        connections.GroupBy(groupOf).SelectMany(group => group.Index()).OrderBy(p => p.Index).Select(p => p.Item);

    /// <summary>Higher for what has worked, for what worked recently, and for what has stopped altogether.</summary>
    private (bool, bool, bool) Urgency(DateTimeOffset? lastSuccess, DateTimeOffset? lastFailure) =>
        (lastSuccess is not null, end - lastSuccess < s_recent, lastFailure - lastSuccess > Attempt.Tolerance);

    private IEnumerable<Incident> LookupIncidents(List<RoutePlan> errors) =>
        from parts in Incidents.Group(Incidents.FindingsOf(errors))
        let flows = parts.SelectMany(part => part.Finding.Failures, (_, error) => error.Flow).Distinct()
        select Incidents.Merge(parts, range.Since) with { LastSuccess = flows.Max(history.LastUseOfName), LastFailure = null };

    private string Describe(NoiseKind kind, List<SurveyedConnection> connections)
    {
        var names = DiagnosisText.List(connections.OrderByDescending(connection => connection.FailureCount).Select(connection => $"{connection}"));
        return kind switch
        {
            NoiseKind.AlwaysDenied => $"Denied by policies, with no success since {DiagnosisText.Time(range.Since)}: {names}.",
            NoiseKind.PortScan => $"Port scans: {Scans(c => c.TargetName, c => c.Flow.PortName, "ports")}.",
            NoiseKind.AddressScan => $"Address scans: {Scans(c => c.Flow.PortName, c => $"{c.Flow.RequestedAddress}", "addresses")}.",
            NoiseKind.Fallback => $"Fell back to another address: {names}.",
            _ => $"Failed only while a pod was starting: {names}.",
        };

        string Scans(Func<SurveyedConnection, string> common, Func<SurveyedConnection, string> varying, string noun) => DiagnosisText.List(connections
            .GroupBy(c => $"{c.ClientName} → {common(c)}", varying).Select(scan => $"{scan.Key} ({scan.Distinct().Count()} {noun})"));
    }
}
