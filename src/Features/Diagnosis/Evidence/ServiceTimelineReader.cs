using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>
/// Reads one Service's history from the evidence journal that a node keeps for <c>fabric why</c> or, if that does not record Services, from the journal of
/// Fabric's Service proxy.
/// </summary>
internal static class ServiceTimelineReader
{
    private const int MaxSuggestions = 2000;

    public static async Task<ServiceTimeline> ReadAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var excerpt = await JournalExcerpt.ReadAsync(EvidenceJournal.Instance, journal, query.Since, query.Until, cancellationToken);
        List<(DateTimeOffset At, EvidenceRecorded Event)> events =
        [
            (excerpt.DroppedUntil ?? DateTimeOffset.MinValue, ((EvidenceState)excerpt.InitialState).ToEvent()),
            .. excerpt.Events.Select(e => (e.At, (EvidenceRecorded)e.Event)),
        ];
        if (events.FindLast(e => e.Event.HasServices is not null).Event.HasServices == false)
            events = [.. ConvertProxyEvents(await JournalExcerpt.ReadAsync(ServiceHistory.Instance, journal, query.Since, query.Until, cancellationToken))];
        var since = events.Where(e => e.Event.HasServices == true).Select(e => (DateTimeOffset?)e.At).FirstOrDefault();
        var services = events.SelectMany(e => e.Event.Services).ToList();
        if (services.FindLast(service => Matches(service, query)) is { } found)
            return BuildTimeline(found, events, since);
        var suggestions = services.Where(service => query.Namespaces.Contains(service.Namespace) || service.Name == query.Name);
        return new ServiceTimeline(since, [], [], [], [.. suggestions.Select(service => service.Key).Distinct().Take(MaxSuggestions)]);
    }

    private static bool Matches(ServiceRecord service, EvidenceQuery query) => query switch
    {
        { Name: { } name } => service.Name == name && query.Namespaces.Contains(service.Namespace),
        { Addresses.IsEmpty: false } => service.Addresses.Any(frontend => query.Addresses.Contains(frontend.Address))
            && (query.Port is null || service.Ports.Any(port => port.Port == query.Port)),
        { Port: { } nodePort } => service.Ports.Any(port => port.NodePort == nodePort),
        _ => service.IsClusterDns,
    };

    private static ServiceTimeline BuildTimeline(ServiceRecord service, List<(DateTimeOffset At, EvidenceRecorded Event)> events, DateTimeOffset? since)
    {
        var (key, versions, endpoints) = (service.Key, new PeriodLog<string, ServiceRecord>(), new PeriodLog<string, (EndpointRecord, PortRecord?)>());
        foreach (var (at, e) in events)
        {
            if (e.RemovedServices.Contains(key))
                versions.Set(key, at);
            foreach (var version in e.Services.Where(other => (other.Namespace, other.Name) == (service.Namespace, service.Name)))
                versions.Set(key, at, version);
            foreach (var slice in e.RemovedSlices.Where(endpoints.IsOpen))
                endpoints.Set(slice, at);
            foreach (var slice in e.Slices.Where(slice => (slice.Namespace, slice.Service) == (service.Namespace, service.Name)))
                endpoints.Set(slice.Key, at, slice.Endpoints.SelectMany(_ => slice.Ports.DefaultIfEmpty(), (endpoint, port) => (endpoint, port)));
        }
        return new ServiceTimeline(since, [.. versions.All.Select(version => new ServiceVersion(version.Period, version.Value))],
            [.. endpoints.All.Select(e => new EndpointPeriod(e.Period, e.Value.Item1.Address, e.Value.Item1.State, e.Value.Item2, e.Value.Item1.Hints))],
            [.. events.SelectMany(e => e.Event.Changes).Where(change => change.Object == $"Service {key}")], []);
    }

    /// <summary>Converts the Service proxy's journal to evidence events. It has no selectors, and only the endpoints that this node uses.</summary>
    private static IEnumerable<(DateTimeOffset, EvidenceRecorded)> ConvertProxyEvents(JournalExcerpt excerpt)
    {
        var state = (ServiceState)excerpt.InitialState;
        yield return (DateTimeOffset.MinValue, DiffEvent(ServiceState.Empty, state));
        foreach (var (at, e) in excerpt.Events)
            yield return (at, DiffEvent(state, state = state.Apply(0, (ServicesChanged)e)));
    }

    private static EvidenceRecorded DiffEvent(ServiceState before, ServiceState after)
    {
        var changes = after.ChangesSince(before).ToList();
        var edited = changes.Where(c => c.Old?.EqualsExceptEndpoints(c.New) != true)
            .Select(c => c.New ?? c.Old!).Select(f => (f.Namespace, f.Name)).ToHashSet();
        var frontends = edited.Count == 0 ? [] : after.Frontends.Where(f => edited.Contains((f.Namespace, f.Name)));
        return EvidenceRecorded.Empty with
        {
            RemovedServices = [.. edited.Select(service => $"{service.Namespace}/{service.Name}")],
            Services = [.. frontends.GroupBy(f => (f.Namespace, f.Name)).Select(group => ServiceOf([.. group]))],
            RemovedSlices = [.. changes.SelectMany(c => SlicesOf(c.Old).Select(slice => slice.Key).Except(SlicesOf(c.New).Select(slice => slice.Key)))],
            Slices = [.. changes.SelectMany(c => SlicesOf(c.New))],
            HasServices = after.Scope != ServiceScope.Off,
        };
    }

    private static ServiceRecord ServiceOf(ServiceFrontend[] frontends) => new(frontends[0].Namespace, frontends[0].Name,
        [.. frontends.SelectMany(f => f.Addresses).Distinct().OrderBy(address => address.Kind)],
        [.. frontends.Select(f => new PortRecord(f.PortName, f.Protocol, f.Port, f.NodePort)).Distinct()],
        InternalPolicy: frontends[0].InternalPolicy, ExternalPolicy: frontends[0].ExternalPolicy,
        SourceRanges: frontends[0].SourceRanges is null ? null : [.. frontends.SelectMany(f => f.SourceRanges ?? []).Distinct()],
        IsClusterDns: frontends[0] is { Namespace: "kube-system", Name: "kube-dns" });

    private static IEnumerable<SliceRecord> SlicesOf(ServiceFrontend? frontend) => frontend is null ? []
        : frontend.Endpoints.GroupBy(endpoint => endpoint.Port).Select(group => new SliceRecord(frontend.Namespace, $"{frontend.Id}-{group.Key}", frontend.Name,
            [new PortRecord(frontend.PortName, frontend.Protocol, group.Key)],
            [.. group.Select(endpoint => new EndpointRecord(endpoint.Address, endpoint.IsTerminating ? EndpointState.Terminating : EndpointState.Ready))]));
}
