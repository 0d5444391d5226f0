using Fabric.History;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Writes the policies that allow one denied connection and nothing else, as a command that can be pasted.</summary>
/// <param name="labelsOf">A pod's labels, by its node and NAMESPACE/NAME; null if they are not known.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class PolicyRemedies(Func<NodeName?, string?, PodInfo?> labelsOf)
{
    private const int MaxNameLength = 200;

    /// <summary>A rule that would allow the connection if policies saw the Service's port; null if there is none.</summary>
    public static PolicyRule? RuleWithServicePort(ClientRoute route, PolicyVerdict verdict) => verdict.NearMisses
        .FirstOrDefault(miss => miss.IsPortMismatch && miss.Rule.Ports?.Any(ports => ports.Contains((byte)route.Protocol, route.Port)) == true)?.Rule;

    /// <param name="leg">Null if the connection was denied before it had an endpoint.</param>
    /// <param name="targetDenial">The denial that would also apply at the target, if the source's policies dropped the packet first.</param>
    /// <param name="clientHost">The node on whose host network the client runs; null for other clients.</param>
    public Remedy Suggest(ClientRoute route, Leg? leg, PacketOutcome.Dropped dropped, PolicyVerdict? targetDenial, NodeName? clientHost)
    {
        var verdict = dropped.PolicyVerdict!;
        if (verdict is { Outcome: PolicyOutcome.Denied, Rule: { Tier: PolicyTier.NetworkPolicy } denying })
            return Combine([new Step(verdict.Remedy!, Edit: EditCommand(denying.Policy))]);
        if (verdict.Direction == PolicyDirection.Ingress && (clientHost is not null || verdict.Connection.Source != route.Source))
            return ForNodeAddress(route, verdict, labelsOf(dropped.Node.Name, verdict.Pod.Key), clientHost);
        var first = StepFor(route, leg, dropped);
        if (targetDenial is null || leg is null)
            return Combine([first]);
        return Combine([first, StepFor(targetDenial, labelsOf(leg.Target.Node, targetDenial.Pod.Key), route.Client, isPodPeer: true)]);
    }

    /// <summary>The remedy if policies see a node's address: the client is on the host network, or an earlier release masquerades it.</summary>
    private static Remedy ForNodeAddress(ClientRoute route, PolicyVerdict verdict, PodInfo? pod, NodeName? clientHost)
    {
        if (RuleWithServicePort(route, verdict) is { Policy: { Kind: "NetworkPolicy" or "TrafficPolicy" } policy } rule)
        {
            return new Remedy($"In {rule}, replace the Service's port {route.Port} with the target port {verdict.Connection.Port}:",
                EditCommand(policy));
        }
        // A rule for the node's address would admit every client.
        if (clientHost is not { } node)
            return new Remedy($"A node with an earlier release of Fabric masquerades the client. Upgrade all nodes, so that policies see {route.Source}.");
        var address = verdict.Connection.Source;
        var advice = $"allow {verdict.Connection.Service} from the node's address {address} in {verdict.Rule?.Policy.ToString() ?? "an ipBlock"}";
        var warning = $"no podSelector matches the host network. This rule allows all of {node}; other nodes need their own";
        return Combine([new Step(advice, pod is null ? null : ManifestOf(verdict, pod, null, node.Value), Warning: warning)]);
    }

    private static string EditCommand(PolicyRef policy) => $"kubectl edit {policy.Kind.ToLowerInvariant()} "
        + (policy.Namespace is null ? DiagnosisText.ShellQuote(policy.Name) : DiagnosisText.KubectlArgs($"{policy.Namespace}/{policy.Name}"));

    private static Remedy Combine(Step[] steps)
    {
        if (steps is [{ Edit: { } edit } only])
            return new Remedy($"{DiagnosisText.Sentence(only.Advice).TrimEnd('.')}:", edit);
        var advice = steps.Where(step => step.Manifest is null).Select(step => DiagnosisText.Sentence(step.Advice)).ToList();
        var manifests = steps.Select(step => step.Manifest).OfType<string[]>().ToList();
        var prefix = steps.Length > 1 ? "The policies of both ends deny it. " : "";
        if (manifests.Count == 0)
            return new Remedy(prefix + string.Join(' ', advice));
        var lead = steps[0].Warning is { } warning ? $"{DiagnosisText.Sentence(warning)} To apply it:" : "To allow just this:";
        return new Remedy(prefix + (advice is [var other] ? $"{other} For the other end:" : lead),
            $"echo {DiagnosisText.ShellQuoteLines(["", .. manifests.SelectMany(lines => lines.Prepend("---")).Skip(1), ""])} | kubectl apply -f -")
        {
            IsMultiline = true,
        };
    }

    private Step StepFor(ClientRoute route, Leg? leg, PacketOutcome.Dropped dropped)
    {
        var (verdict, advice) = (dropped.PolicyVerdict!, dropped.Explanation!.Remedy ?? "");
        var (pod, isIngress) = (labelsOf(dropped.Node.Name, verdict.Pod.Key), verdict.Direction == PolicyDirection.Ingress);
        var address = isIngress ? verdict.Connection.Source : verdict.Connection.Target;
        // Another feature has more specific advice, for example for a domain name.
        if (advice != verdict.Remedy)
            return new Step(advice);
        // Rules match an address that the bridge does not translate by that address itself.
        var peer = isIngress ? route.Client : leg?.Target ?? new ConnectionEnd(null, null, [address], Period.Always);
        return StepFor(verdict, pod, peer, dropped.Node.Bridge!.ClusterCidrs.Any(cidr => cidr.Contains(address)));
    }

    /// <param name="pod">The pod whose policies deny it.</param>
    private Step StepFor(PolicyVerdict verdict, PodInfo? pod, ConnectionEnd peerEnd, bool isPodPeer)
    {
        var peer = labelsOf(peerEnd.Node, peerEnd.Pod);
        // Without the labels, give only advice: a manifest must never allow a peer pod by its address, which another pod may get later.
        if (pod is null || peer is null && isPodPeer)
            return new Step(verdict.Remedy ?? "");
        if (PolicyRemedy.ForDenyRule(verdict, peer) is { } exception)
            return new Step(exception, Edit: EditCommand(verdict.Rule!.Policy));
        return new Step(PolicyRemedy.ForPeer(verdict, peer) ?? "", ManifestOf(verdict, pod, peer, Workloads.FromPodName($"{peerEnd}")),
            Warning: PolicyRemedy.WarningFor(peer));
    }

    /// <returns>The lines; null if no further policy can allow the connection.</returns>
    private static string[]? ManifestOf(PolicyVerdict verdict, PodInfo pod, PodInfo? peer, string peerName)
    {
        if (PolicyRemedy.SpecFor(verdict, pod, peer) is not { } spec)
            return null;
        var kind = PolicyRemedy.KindFor(verdict);
        var rawName = $"{Workloads.FromPodName(pod.Name)} {verdict.Direction} {(verdict.IsToApiServer ? "api-server" : peerName)} {verdict.Connection.Service}";
        var name = string.Concat(rawName.Select(letter => char.IsAsciiLetterOrDigit(letter) ? char.ToLowerInvariant(letter) : '-').TakeLast(MaxNameLength))
            .Trim('-');
        string[] lines =
        [
            $"apiVersion: {kind.ApiVersion}", $"kind: {kind.Kind}", $"metadata: {{name: {name}, namespace: \"{pod.Namespace}\"}}", "spec:",
            .. spec.Select(line => $"  {line}"),
        ];
        // Kubernetes has no such names or labels, and some shells' echo would expand their escape sequences into further lines of YAML.
        return lines.Any(line => line.Any(Printable.NeedsEscape)) ? null : lines;
    }

    /// <summary>The remedy for one end of the connection.</summary>
    /// <param name="Advice">The text to show if there is no manifest.</param>
    /// <param name="Edit">The command that opens the policy which the advice is about.</param>
    /// <param name="Warning">What the manifest allows besides the connection.</param>
    private sealed record Step(string Advice, string[]? Manifest = null, string? Edit = null, string? Warning = null);
}
