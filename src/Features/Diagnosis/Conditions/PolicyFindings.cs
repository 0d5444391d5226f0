using System.Collections.Immutable;
using Fabric.History;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Describes a denial by the change that led to it, and by the rules that nearly allow the connection.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class PolicyFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    /// <summary>The pod with whose start a period begins; null if there is none.</summary>
    public static ConnectionEnd? StartedPod(ClientRoute route, Leg? leg, Period period) => new[] { route.Client, leg?.Target }
        .FirstOrDefault(end => end is { Pod: not null, Period.From.Ticks: > 0 } && (period.From - end.Period.From).Duration() < TimeSpan.FromMilliseconds(1));

    /// <summary>Whether a period begins with the client's start, or when its target started or became an endpoint.</summary>
    public static bool BeginsWithPod(ClientRoute route, Leg? leg, Period period) =>
        period.From > DateTimeOffset.MinValue && period.From == (leg?.Period ?? route.Client.Period).From;

    /// <param name="chain">The events that led to the dropping flow.</param>
    /// <param name="targetDenial">The denial that would also apply at the target, if the source's policies dropped the packet first.</param>
    public Finding Describe(ClientRoute route, Leg? leg, Period period, PacketOutcome.Dropped dropped, CauseChain? chain, PolicyVerdict? targetDenial)
    {
        var verdict = dropped.PolicyVerdict!;
        var isIngress = verdict.Direction == PolicyDirection.Ingress;
        var peerEnd = isIngress ? route.Client : leg?.Target;
        var isMasqueraded = isIngress && verdict.Connection.Source != route.Source;
        var clientHost = source.OwnerOf(route.Source) is { } owner && owner.HasAddress(route.Source) ? owner.Name : (NodeName?)null;
        var peer = isMasqueraded || isIngress && clientHost is not null ? null : LabelsOf(peerEnd?.Node, peerEnd?.Pod);
        var reason = verdict switch
        {
            { Outcome: PolicyOutcome.Denied } => $"{verdict.Rule} denies it",
            { IsolatingPolicies: [var only] } => $"{only} denies it, because no {EnumNames.Of(verdict.Direction)} rule allows it",
            { IsolatingPolicies: [_, ..] all } =>
                $"{DiagnosisText.List(all.Select(policy => $"{policy}"))} deny it, because no {EnumNames.Of(verdict.Direction)} rule allows it",
            _ => verdict.Reason,
        };
        string?[] facts =
        [
            .. verdict.NearMisses.Select(rule => $"{rule}."),
            peer is not null && period.IsOpen && verdict.NearMisses.Any(rule => !rule.IsPortMismatch)
                ? $"{peerEnd} has the labels {Format(peer.Labels.Remove(PodInfo.ServiceAccountKey))}{ServiceAccountOf(peer, verdict)}."
                : null,
            leg is not null && leg.Port != route.Port && PolicyRemedies.RuleWithServicePort(route, verdict) is not null
                ? $"Policies see the endpoint's port {leg.Port}, and not the Service's port {route.Port}."
                : null,
            !isIngress && leg is { Target: { Pod: null, Node: { } host } } && verdict.NearMisses.Any(rule => !rule.IsPortMismatch)
                ? $"{leg.Address} is an address of {host}. Pod selectors don't match hostNetwork pods."
                : null,
            leg is { Target.Pod: null } && !route.Frontends.IsEmpty ? $"Policies see the endpoint's address {leg.Address}, and not the Service's." : null,
            isMasqueraded ? $"Policies see the client as {verdict.Connection.Source}, because a node masquerades it." : null,
            targetDenial is null ? null : $"At the destination it would be dropped too: {targetDenial.Reason}.",
        ];
        var subject = (verdict.Direction, verdict.Outcome, Rule: $"{verdict.Rule}", Policies: string.Join(',', verdict.IsolatingPolicies));
        return new Finding(Cause.Policy, subject, reason, period, leg)
        {
            Changes = ChangesOf(route, leg, period, verdict, chain),
            IsolatingPolicies = verdict.IsolatingPolicies,
            Evidence = [.. facts.OfType<string>()],
            Remedy = new PolicyRemedies(VisibleLabelsOf).Suggest(route, leg, dropped, targetDenial, clientHost),
        };
    }

    /// <summary>The last change of each policy that determines the verdict.</summary>
    public ImmutableArray<ObjectChange> LastChangesOf(PolicyVerdict verdict, DateTimeOffset before)
    {
        var policies = (verdict.Rule is { } rule ? [rule.Policy] : verdict.IsolatingPolicies).Select(policy => $"{policy}").ToHashSet();
        return
        [
            .. evidence.Values.SelectMany(node => node.Changes).Where(change => policies.Contains(change.Object) && change.At < before)
                .GroupBy(change => change.Object, (_, changes) => changes.MaxBy(change => change.At)!).OrderBy(change => change.At),
        ];
    }

    /// <summary>Names the peer's service account if a rule that nearly matched selects by one.</summary>
    private static string? ServiceAccountOf(PodInfo peer, PolicyVerdict verdict) =>
        verdict.NearMisses.Any(rule => rule.Peers.Contains(PodInfo.ServiceAccountKey, StringComparison.Ordinal))
        && peer.Labels.TryGetValue(PodInfo.ServiceAccountKey, out var account) ? $", and the service account {account}" : null;

    private static string Format(IEnumerable<KeyValuePair<string, string>> labels) => DiagnosisText.List(labels.Select(label => $"{label.Key}={label.Value}"));

    /// <summary>The objects that the journal names as the cause; otherwise any that the verdict depends on. For a new pod, those may be old.</summary>
    private ImmutableArray<ObjectChange> ChangesOf(ClientRoute route, Leg? leg, Period period, PolicyVerdict verdict, CauseChain? chain)
    {
        var lag = Lags.At(evidence, route, period.From);
        var recent = Finding.ChangesBefore(period.From, evidence.Values.SelectMany(node => node.Changes).Concat(route.Service?.Changes ?? []), lag);
        var named = recent.RemoveAll(change => chain?.Links.Any(link => link.Text.Contains($"{change.Object} ", StringComparison.Ordinal)) != true);
        string[] involved =
        [
            .. verdict.IsolatingPolicies.Select(policy => $"{policy}"), $"{verdict.Rule?.Policy}", $"Pod {route.Client.Pod}", $"Pod {leg?.Target.Pod}",
            $"Namespace {route.Client.Namespace}", $"Namespace {leg?.Target.Namespace}", $"Service {route.Service?.Versions[^1].Service.Key}",
        ];
        // After a lag, many changes take effect at once, and the journal names only the last that touched the flow.
        var causes = recent.RemoveAll(change => !named.Contains(change) && (!named.IsEmpty && lag == TimeSpan.Zero || !involved.Contains(change.Object)));
        return causes.IsEmpty && BeginsWithPod(route, leg, period) ? LastChangesOf(verdict, period.From) : causes;
    }

    private PodInfo? VisibleLabelsOf(NodeName? node, string? pod) =>
        pod is not null && source.Team?.Owns(pod) == false ? PolicyRemedy.AnyPodOf(pod.Split('/')[0]) : LabelsOf(node, pod);

    private PodInfo? LabelsOf(NodeName? node, string? pod) =>
        node is { } name && evidence.GetValueOrDefault(name)?.FindPod(pod) is { } found
            ? new PodInfo(found.Namespace, found.Name, found.Labels, found.Addresses, [])
            : null;
}
