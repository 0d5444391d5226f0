using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Says how to allow a denied connection and nothing else.</summary>
/// <remarks>It never advises extending a rule: an added port would be open to all the rule's peers, and an added peer would get all its ports.</remarks>
public static class PolicyRemedy
{
    public const string OverBudget = "use fewer rules, peers and ports in the namespace's policies, or ask an administrator to raise --policy-budget";

    /// <summary>A placeholder for a peer whose labels the user may not see. A rule for it selects its whole namespace.</summary>
    public static PodInfo AnyPodOf(string ns) => new(ns, "", Workloads.ParseSelector(null), [], []);

    /// <returns>Null unless the peer is from <see cref="AnyPodOf"/>, which has an empty name.</returns>
    public static string? WarningFor(PodInfo? peer) => peer is { Name: "" }
        ? $"the rule allows all pods of namespace {peer.Namespace}: to narrow it, ask that namespace's team for a podSelector"
        : null;

    /// <returns>Null if the connection is allowed.</returns>
    public static string? For(PolicyVerdict verdict)
    {
        var traffic = $"only {verdict.Connection.Service} {PeerField(verdict)} {PeerOf(verdict)}";
        var selectorHint = verdict.Direction == PolicyDirection.Ingress
            ? "select a pod by its labels, not by its address"
            : "select a pod by its labels, and for a Service select all its endpoints";
        return verdict.Outcome switch
        {
            _ when !verdict.OverBudgetPolicies.IsEmpty => OverBudget,
            PolicyOutcome.Closed when verdict.Pod.IsDeleted => "wait until the kubelet has stopped the deleted pod, and use its successor",
            PolicyOutcome.Closed => "wait until the agent has read the pod's labels from the Kubernetes API: fabric status says whether it answers",
            PolicyOutcome.Denied when verdict.Rule?.Tier == PolicyTier.NetworkPolicy => NarrowDenyRule(verdict),
            PolicyOutcome.NoRule when verdict.IsToApiServer => AddRule(verdict, RuleFor(verdict, null)!),
            PolicyOutcome.Denied or PolicyOutcome.NoRule when verdict.Connection.Port == 0 && !NeedsRule(verdict) =>
                $"a policy can't allow {verdict.Connection.Service} alone: a rule without ports allows all traffic {PeerField(verdict)} its peers",
            PolicyOutcome.Denied => $"put a rule that accepts {traffic} for pod {verdict.Pod.Key} before {verdict.Rule}; {selectorHint}",
            PolicyOutcome.NoRule => $"add a separate rule for {traffic} to {DescribePolicy(verdict)}; {selectorHint}",
            _ => null,
        };
    }

    /// <summary>A remedy that includes a rule to paste.</summary>
    /// <param name="peer">Null if the peer is not a pod.</param>
    public static string? ForPeer(PolicyVerdict verdict, PodInfo? peer)
    {
        if (!NeedsRule(verdict) || verdict.Service is not null)
            return For(verdict);
        return RuleFor(verdict, peer) is { } rule
            ? $"{AddRule(verdict, rule)}{(WarningFor(peer) is { } warning ? $" ({warning})" : "")}"
            : $"give pod {peer!.Namespace}/{peer.Name} a label that a rule can select it by";
    }

    /// <summary>The remedy for a Deny rule. An exception affects all subjects of that policy, so its administrator must decide.</summary>
    /// <returns>Null for other denials, or if the peer has no stable label.</returns>
    public static string? ForDenyRule(PolicyVerdict verdict, PodInfo? peer) =>
        !verdict.OverBudgetPolicies.IsEmpty ? null
        : verdict is { Outcome: PolicyOutcome.Denied, Rule.Tier: PolicyTier.NetworkPolicy } ? NarrowDenyRule(verdict)
        : verdict is { Outcome: PolicyOutcome.Denied, Connection.Port: > 0 } && peer is not null && Workloads.SelectorOf(peer.Labels) is { } labels
            ? $"before {verdict.Rule}, put a rule that accepts only {verdict.Connection.Service} {PeerField(verdict)} pods {labels} in namespace "
                + $"{peer.Namespace}. It will apply to all pods that the policy selects"
            : null;

    /// <summary>The kind of policy that can allow the connection. Only a TrafficPolicy has ICMP, and follows the API server's addresses.</summary>
    public static ResourceKind KindFor(PolicyVerdict verdict) => verdict.Pod.Network is not null ? MultiNetworkPolicyObject.Resource
        : verdict.IsToApiServer || verdict.Connection.IsIcmp ? TrafficPolicyObject.Resource
        : NetworkPolicyObject.Resource;

    /// <summary>The <c>spec</c> of an additional policy (see <see cref="KindFor"/>) that allows the connection, as lines of YAML.</summary>
    /// <param name="pod">The pod whose policies deny it.</param>
    /// <param name="peer">Null if the peer is not a pod.</param>
    /// <returns>Null if no such policy can allow it, or if a pod has no stable label.</returns>
    public static string[]? SpecFor(PolicyVerdict verdict, PodInfo pod, PodInfo? peer) =>
        NeedsRule(verdict) && verdict.Pod.Network is null && Workloads.SelectorOf(pod.Labels) is { } labels && RuleFor(verdict, peer) is { } rule
            ? [$"podSelector: {MatchLabels(labels)}", IsolationOf(verdict), $"{EnumNames.Of(verdict.Direction)}: [{rule}]"]
            : null;

    /// <summary>The remedy for a target that the pod has resolved by these names.</summary>
    public static string? ForDomains(PolicyVerdict verdict, IEnumerable<string> domains)
    {
        var entries = string.Join(", ", domains.Where(DomainPattern.IsName)
            .Select(name => DomainEntry(name, verdict.Connection.Protocol, verdict.Connection.Port)));
        return NeedsRule(verdict) && verdict is { Direction: PolicyDirection.Egress, Connection.Port: > 0, IsToApiServer: false } && entries.Length > 0
            ? $"add {entries} to the annotation {PolicyReader.EgressDomains} of {DescribePolicy(verdict)}"
            : For(verdict);
    }

    /// <summary>An entry of the annotation <see cref="PolicyReader.EgressDomains"/>.</summary>
    public static string DomainEntry(string name, byte protocol, ushort port) =>
        $"{name}:{port}{(protocol == PortRange.Tcp ? "" : $"/{PortRange.All(protocol)}")}";

    /// <summary>A protocol as manifests name it.</summary>
    public static string ProtocolName(byte protocol) => protocol == PortRange.Icmpv6 ? "ICMPv6" : PortRange.All(protocol).ToString().ToUpperInvariant();

    private static string AddRule(PolicyVerdict verdict, string rule) =>
        $"add this {EnumNames.Of(verdict.Direction)} rule to {DescribePolicy(verdict)}: {rule}";

    private static string NarrowDenyRule(PolicyVerdict verdict) =>
        $"narrow the pods, peers or ports of {verdict.Rule}, because no rule of a NetworkPolicy or TrafficPolicy can allow what it denies";

    private static string IsolationOf(PolicyVerdict verdict) =>
        KindFor(verdict) == TrafficPolicyObject.Resource ? "isolate: []" : $"policyTypes: [{verdict.Direction}]";

    /// <returns>Null if the peer has no stable label.</returns>
    private static string? RuleFor(PolicyVerdict verdict, PodInfo? peer)
    {
        var selector = $"ipBlock: {{cidr: \"{new Cidr(PeerOf(verdict), PeerOf(verdict).Width)}\"}}";
        if (verdict.IsToApiServer)
        {
            selector = "apiServer: {}";
        }
        else if (peer is { Name: "" })
        {
            selector = NamespaceSelector(peer);
        }
        else if (peer is not null)
        {
            if (Workloads.SelectorOf(peer.Labels) is not { } labels)
                return null;
            selector = $"podSelector: {MatchLabels(labels)}";
            if (peer.Namespace != verdict.Pod.Namespace)
                selector += $", {NamespaceSelector(peer)}";
        }
        var (protocol, field) = (ProtocolName(verdict.Connection.Protocol), verdict.Connection.IsIcmp ? "type" : "port");
        var port = $"protocol: {protocol}, {field}: {verdict.Connection.PortOrType}";
        return $"{{{PeerField(verdict)}: [{{{selector}}}], ports: [{{{port}}}]}}";
    }

    private static string NamespaceSelector(PodInfo peer) => $"namespaceSelector: {MatchLabels($"kubernetes.io/metadata.name={peer.Namespace}")}";

    private static bool NeedsRule(PolicyVerdict verdict) =>
        verdict is { Outcome: PolicyOutcome.NoRule, OverBudgetPolicies.IsEmpty: true }
            and ({ Connection.Port: > 0 } or { Connection.IsIcmp: true, Pod.Network: null });

    private static string DescribePolicy(PolicyVerdict verdict) =>
        $"a {KindFor(verdict).Kind} that selects only the workload of pod {verdict.Pod.Key}";

    private static string PeerField(PolicyVerdict verdict) => verdict.Direction == PolicyDirection.Ingress ? "from" : "to";

    private static IpAddress PeerOf(PolicyVerdict verdict) =>
        verdict.Direction == PolicyDirection.Ingress ? verdict.Connection.Source : verdict.Connection.Target;

    /// <summary>A label selector as YAML. Keys and values are quoted, because YAML reads <c>on</c> and <c>1</c> as other types.</summary>
    private static string MatchLabels(string labels) =>
        $"{{matchLabels: {{{string.Join(", ", Workloads.ParseSelector(labels).Select(label => $"\"{label.Key}\": \"{label.Value}\""))}}}}}";
}
