using System.Collections.Immutable;
using System.Globalization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>The differences in a node's Services between two moments, each with the latest event that caused it.</summary>
internal sealed class ServiceDifference : IJournalDiffSource
{
    private const string Scope = "scope";

    /// <returns>Empty if the Services journal does not cover one of the moments.</returns>
    public async Task<IEnumerable<(CauseEntry? Cause, ChangeEntry Change)>> ChangesAsync(
        NodeHistory node, Moment from, Moment through, CancellationToken cancellationToken)
    {
        await using var services = await ServiceHistory.Instance.OpenSiblingAsync(node.Path, cancellationToken);
        if (services is null || await AtAsync(from) is not { } before || await AtAsync(through) is not { } after)
            return [];
        FrontendChange[] changed = [.. after.State.ChangesSince(before.State)];
        Change[] differences =
        [
            .. Change.Diff([ScopeOf(before.State)], [ScopeOf(after.State)]),
            .. Change.Diff(changed.SelectMany(c => ItemsOf(c.Old, c.New)), changed.SelectMany(c => ItemsOf(c.New, c.Old))),
        ];
        var causes = await CausesAsync(services, before.Ordering, after.Ordering, differences.Select(d => d.Events!.Value.Subject), cancellationToken);
        return differences.Select(d => (causes.GetValueOrDefault(d.Events!.Value.Subject), d.Entry));

        async Task<PastServices?> AtAsync(Moment moment) =>
            await ServiceHistory.Instance.StateAtAsync(services, FeatureJournal.QueryTime(node, moment.Time), cancellationToken) is { } past
                ? PastServices.Of(past) : null;
    }

    private static StateItem ScopeOf(ServiceState state) => new("services", Scope, "", [("for", EnumNames.Of(state.Scope))], new CauseSelector(default, Scope));

    /// <summary>The items to compare for a frontend (one Service port): itself and, if it exists at both moments, each of its endpoints.</summary>
    private static IEnumerable<StateItem> ItemsOf(ServiceFrontend? frontend, ServiceFrontend? other)
    {
        if (frontend is null)
            yield break;
        var f = frontend;
        yield return new StateItem("service", KeyOf(f.Id), f.ToString(),
            [
                ("addresses", string.Join(",", f.Addresses)), ("port", $"{new PortRange(f.Protocol, f.Port)}"), ("node port", EmptyIfZero(f.NodePort)),
                ("affinity seconds", EmptyIfZero(f.AffinitySeconds)), ("internal policy", EnumNames.Of(f.InternalPolicy)),
                ("external policy", EnumNames.Of(f.ExternalPolicy)), ("source ranges", f.SourceRanges is { } ranges ? $"[{string.Join(",", ranges)}]" : ""),
                ("health check node port", EmptyIfZero(f.HealthCheckNodePort)),
                ("endpoints", other is null ? f.Endpoints.Length.ToString(CultureInfo.InvariantCulture) : ""),
            ], new CauseSelector(default, KeyOf(f.Id)));
        foreach (var e in other is null ? [] : f.Endpoints)
        {
            yield return new StateItem("endpoint", KeyOf(f.Id, e), $"{AddressAndPortOf(e)} of {f}",
                [
                    ("state", e.IsTerminating ? "terminating" : "ready"), ("on", e.IsLocal ? "this node" : ""),
                    ("only for", e.IsForCluster ? "" : "traffic policy local"),
                ], new CauseSelector(default, KeyOf(f.Id, e)));
        }
    }

    /// <summary>Scans the events between two journal positions once, newest first, until every difference has a cause.</summary>
    private static async Task<Dictionary<string, CauseEntry>> CausesAsync(
        NodeHistory services, long after, long through, IEnumerable<string> subjects, CancellationToken cancellationToken)
    {
        var causes = new Dictionary<string, CauseEntry>(StringComparer.Ordinal);
        var unexplained = subjects.GroupBy(subject => subject.Split(' ')[0]).ToDictionary(g => g.Key, g => g.ToHashSet());
        if (unexplained.Count == 0 || await services.ReadEventAsync(through, cancellationToken) is not { } newest)
            return causes;
        await foreach (var e in services.ReadBackwardAsync(newest.Envelope.Stream, through, cancellationToken))
        {
            if (e.Ordering <= after || unexplained.Count == 0)
                break;
            foreach (var subject in TakeExplained(unexplained, (ServicesChanged)e.Event))
            {
                var cause = CauseLink.Of(e.Narrow(subject));
                causes[subject] = new CauseEntry(cause.Ordering, cause.Time, cause.Entity, cause.Text, cause.Correlation, cause.Object);
            }
        }
        return causes;
    }

    /// <summary>Removes the differences that the event explains from the pending set. An event with a whole frontend explains its endpoints too.</summary>
    private static List<string> TakeExplained(Dictionary<string, HashSet<string>> unexplained, ServicesChanged e)
    {
        var explained = new List<string>();
        foreach (var key in e.Frontends.Select(f => KeyOf(f.Id)).Concat(e.Removed.Select(KeyOf)).Concat(e.Scope is null ? [] : [Scope]))
        {
            if (unexplained.Remove(key, out var all))
                explained.AddRange(all);
        }
        foreach (var change in e.Endpoints)
        {
            if (!unexplained.TryGetValue(KeyOf(change.Id), out var remaining))
                continue;
            explained.AddRange(change.Set.Concat(change.Removed).Select(endpoint => KeyOf(change.Id, endpoint)).Where(remaining.Remove));
            if (remaining.Count == 0)
                unexplained.Remove(KeyOf(change.Id));
        }
        return explained;
    }

    private static string KeyOf(uint frontend) => frontend.ToString(CultureInfo.InvariantCulture);

    private static string KeyOf(uint frontend, ServiceEndpoint endpoint) => $"{KeyOf(frontend)} {AddressAndPortOf(endpoint)}";

    private static ServiceEndpoint AddressAndPortOf(ServiceEndpoint endpoint) => endpoint with { Use = EndpointUse.Cluster };

    private static string EmptyIfZero(int number) => number == 0 ? "" : number.ToString(CultureInfo.InvariantCulture);
}
