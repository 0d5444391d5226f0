using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>The pods that a Service or a workload would have, when it has none that serves.</summary>
internal static class UnreadyEndpoints
{
    private const int MaxEndpoints = 3;

    /// <summary>The nodes of the endpoints that left a Service without any, whose Pods' status may say why.</summary>
    public static IEnumerable<NodeName> NodesOf(ClientRoute route, EvidenceSource source) =>
        route.Findings.Where(finding => finding.Cause == Cause.NoEndpoint).TakeLast(MaxEndpoints).SelectMany(finding => During(route, finding))
            .Select(endpoint => source.OwnerOf(endpoint.Address)?.Name).OfType<NodeName>();

    /// <summary>Each such endpoint's pod, with its last remarkable state in the failure's period.</summary>
    public static List<(IpAddress Address, ConnectionEnd Pod, PodRecord? State)> Recorded(Case c) =>
    [
        .. (from endpoint in During(c.Route, c.Failure)
            from pod in c.Facts.Nodes.Values.SelectMany(node => node.Pods)
                .Where(pod => pod.Addresses.Contains(endpoint.Address) && pod.Period.Overlaps(endpoint.Period)).TakeLast(1)
            let state = StatesDuring(c.Facts.StatesOf(pod), c.Failure.Period).LastOrDefault(state => PodText.Describe(state).Length > 0)
            select (endpoint.Address, Pod: pod, State: state)).DistinctBy(owner => owner.Pod.Pod),
    ];

    /// <summary>What the Kubernetes API has now; null for a failure that has ended, and without a selector.</summary>
    public static async Task<SelectedPods?> CurrentAsync(Case c) =>
        c.IsOngoing && ServiceOf(c) is { Selector: { } selector } service ? await c.Source.SelectPodsAsync(service.Namespace, selector) : null;

    /// <summary>The selected pods that have not ended; none if one of them is ready, because the pods then don't explain the failure.</summary>
    public static async Task<List<CurrentPod>> SelectedAsync(Case c) =>
        (await CurrentAsync(c))?.Pods.Where(pod => pod is { IsSelected: true, State: { IsGone: false, IsTerminating: false } }).ToList() is { } pods
        && pods.TrueForAll(pod => pod.State.IsUnready || pod.Node is null) ? pods : [];

    public static ServiceRecord? ServiceOf(Case c) => c.Route.Service?.Versions[^1].Service;

    public static Finding Explain(Case c, object subject, string because, params IEnumerable<string> evidence) =>
        c.Explain((c.Failure.Subject, subject), $"{c.Failure.Reason}: {because}", evidence);

    private static IEnumerable<EndpointPeriod> During(ClientRoute route, Finding finding) =>
        (route.Service?.Endpoints ?? []).Where(endpoint => endpoint.Address.IsV6 == route.Source.IsV6).Where(endpoint => endpoint.State == EndpointState.Unready
            ? endpoint.Period.Overlaps(finding.Period) : endpoint.Period.To == finding.Period.From)
        .Reverse().DistinctBy(endpoint => endpoint.Address).Take(MaxEndpoints);

    /// <summary>The states that a pod had in a period or just before it. An earlier one, such as not being ready at its start, says nothing about it.</summary>
    private static IEnumerable<PodRecord> StatesDuring(List<PodRecord> states, Period period) =>
        states.Where((state, i) => state.At < period.To && !(period.From - states.ElementAtOrDefault(i + 1)?.At > Attempt.Tolerance));
}
