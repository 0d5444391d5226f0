using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Finds addresses that outlived their pods: in a client's cache, or in an EndpointSlice.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class StaleAddressFindings(IReadOnlyDictionary<NodeName, NodeEvidence> evidence, DateTimeOffset end)
{
    /// <summary>When a client stopped using an address: it either connected to a likely replacement pod, or stopped trying.</summary>
    /// <returns><see cref="DateTimeOffset.MaxValue"/> if the client is still trying.</returns>
    public static DateTimeOffset AbandonedAt(ClientRoute route, IReadOnlyList<Attempt> failures, DateTimeOffset end)
    {
        var (first, last) = (failures[0], failures[^1]);
        var formerPod = route.Legs.Find(leg => leg.Address == last.Flow.Target.Address)?.Target.Pod;
        var switched = route.ClientAttempts.Where(a => a.IsSuccess && a.Time > first.Time && (a.Protocol, a.Flow.Port) == (last.Protocol, last.Flow.Port))
            .Where(a => formerPod is null || a.Flow.Target.Pod is null || Workloads.FromPodName($"{a.Flow.Target}") == Workloads.FromPodName(formerPod))
            .GroupBy(a => a.Flow.Target.Address, a => a.Time).Select(times => times.Min()).Where(time => time > last.Time);
        return switched.Append(end - last.Time > Attempt.MaxGap ? last.Time : DateTimeOffset.MaxValue).Min();
    }

    public void AddTo(ClientRoute route)
    {
        foreach (var leg in route.Legs.Where(leg => leg.Target.Pod is not null))
        {
            if (route.Frontends.IsEmpty && !leg.Target.Period.IsOpen)
                AddCachedAddress(route, leg);
            if (route.Service is { } service)
                AddReusedAddress(route, leg, service);
        }
    }

    private void AddCachedAddress(ClientRoute route, Leg leg)
    {
        var removed = leg.Target.Period.To;
        var owners = evidence.Values.SelectMany(node => node.Pods).Where(pod => pod.Addresses.Contains(leg.Address)).ToList();
        var failures = route.ClientAttempts.FindAll(a => a.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable && a.Time >= removed
            && (a.Flow.Target.Address, a.Protocol, a.Flow.Port) == (leg.Address, route.Protocol, leg.Port)
            && !owners.Exists(pod => pod.Period.Contains(a.Time)));
        if (failures.Count == 0)
            return;
        route.Attempts.AddRange(failures.Except(route.Attempts.Select(p => p.Attempt)).Select(attempt => (attempt, (Leg?)leg)).ToList());
        route.Attempts.Sort((x, other) => x.Attempt.Time.CompareTo(other.Attempt.Time));
        // Another finding may explain the failures, e.g. that no replacement pod exists. The client then has no better address.
        if (failures.TrueForAll(a => route.Findings.Exists(other => other.Explains(a, leg, default))))
            return;
        var period = new Period(removed, AbandonedAt(route, failures, end)).Intersect(route.Client.Period);
        var reachesOthers = route.Attempts.Exists(p => p.Attempt.IsSuccess && period.Contains(p.Attempt.Time, -Attempt.Tolerance));
        var reason = $"it still uses {leg.Address}, the former address of {leg.Target}";
        route.Findings.Add(new Finding(Cause.NoPod, (leg.Address, leg.Target.Pod), reason, period, reachesOthers ? leg : null)
        {
            Evidence = [$"That pod was removed from {leg.Target.Node} at {DiagnosisText.Time(removed)}."],
            Remedy = new Remedy("The client keeps an old DNS answer or a fixed address. Restart it, and let it look up the name for each connection."),
        });
    }

    private void AddReusedAddress(ClientRoute route, Leg leg, ServiceTimeline timeline)
    {
        var (service, pod) = (timeline.Versions[^1].Service, leg.Target);
        var labels = evidence.GetValueOrDefault(pod.Node!.Value)?.FindPod(pod.Pod)?.Labels;
        var isOlderThanPod = timeline.Endpoints.Any(e => e.Address == leg.Address && e.Period.From < pod.Period.From && e.Period.Overlaps(pod.Period));
        if (!isOlderThanPod || service.Selector is not { } selector || labels is null
            || pod.Namespace == service.Namespace && Workloads.ParseSelector(selector).All(labels.Contains))
            return;
        var reason = $"the endpoint {leg.Address} of Service {service.Key} is stale, and its address now belongs to {pod}";
        route.Findings.Add(new Finding(Cause.NoPod, (service.Key, leg.Address, pod.Pod), reason, leg.Period.Intersect(pod.Period), leg)
        {
            Evidence = [$"That pod gets the connections, although the selector {selector} does not match it."],
            Remedy = ServiceFindings.SlicesRemedy(service, "Check that kube-controller-manager runs, and who manages the EndpointSlices:"),
        });
    }
}
