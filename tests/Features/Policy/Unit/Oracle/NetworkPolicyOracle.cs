using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>The meaning of NetworkPolicy (networking.k8s.io/v1), and of MultiNetworkPolicy (k8s.cni.cncf.io), which has the same fields.</summary>
internal static class NetworkPolicyOracle
{
    /// <returns>Null if no policy isolates the pod in this direction.</returns>
    public static Decision? Decide(Side side, ApiObjects cluster)
    {
        var isolating = cluster.Of("NetworkPolicy").Concat(cluster.Of("MultiNetworkPolicy")).Where(policy => IsIsolating(policy, side)).ToList();
        if (isolating.Count == 0)
            return null;
        // ingress, egress: one rule of one policy is enough. Policies only ever add to what is allowed.
        foreach (var policy in isolating)
        {
            foreach (var (index, rule) in policy["spec"].Items(side.Rules).Index())
            {
                if (Matches(rule, side, policy, cluster))
                    return new Decision(true, "NetworkPolicy", $"{policy.Key()}, {side.Rules}[{index}]", [rule, .. Selection(policy)]);
            }
        }
        return new Decision(false, "NetworkPolicy", $"no rule of {string.Join(", ", isolating.Select(p => p.Key()))} allows it",
            [.. isolating.SelectMany(policy => policy["spec"].Items(side.Rules).Concat(Selection(policy)))]);
    }

    private static bool IsIsolating(JsonNode policy, Side side) =>
        IsFor(policy, side.Own)
        // A policy is for pods of its own namespace.
        && policy.Namespace() == side.Own.Pod.Namespace()
        // podSelector: the pods that it is for; without one, all of them.
        && LabelSelector.Selects(policy["spec"]?["podSelector"], side.Own.Pod.Labels())
        && TypesOf(policy["spec"]).Contains(side.IsIngress ? "Ingress" : "Egress");

    /// <summary>
    /// The annotation <c>policy-for</c>: a MultiNetworkPolicy sees the interfaces that these attachments have made, and no others. An attachment without a
    /// namespace is in the policy's own. A NetworkPolicy sees the pods' own interfaces.
    /// </summary>
    private static bool IsFor(JsonNode policy, PodInterface seen) => policy.Text("kind") == "NetworkPolicy"
        ? seen.Attachment is null
        : (policy.Annotation("k8s.v1.cni.cncf.io/policy-for") ?? "").Split(',', StringSplitOptions.TrimEntries)
            .Any(name => (name.Contains('/', StringComparison.Ordinal) ? name : $"{policy.Namespace()}/{name}") == seen.Attachment);

    /// <summary>policyTypes: the directions. If there are none, it is ingress, and egress too if there are rules for it.</summary>
    private static IEnumerable<string> TypesOf(JsonNode? spec) =>
        spec.Items("policyTypes").Any() ? spec.Items("policyTypes").Select(t => t.GetValue<string>())
        : spec.Items("egress").Any() ? ["Ingress", "Egress"]
        : ["Ingress"];

    private static bool Matches(JsonNode rule, Side side, JsonNode policy, ApiObjects cluster) =>
        // from, to: any of the peers; without one, everybody.
        (!rule.Items(side.Peers).Any() || rule.Items(side.Peers).Any(peer => IsPeer(peer, side, policy, cluster)))
        // ports: any of the ports; without one, all of them.
        && (!rule.Items("ports").Any() || rule.Items("ports").Any(port => IsPort(port, side)));

    private static bool IsPeer(JsonNode peer, Side side, JsonNode policy, ApiObjects cluster)
    {
        // ipBlock: the addresses in cidr that are in none of except.
        if (peer["ipBlock"] is { } block)
        {
            return AddressBlock.Has(block.Text("cidr")!, [.. block.Items("except").Select(except => except.GetValue<string>())], side, isAllowRule: true);
        }
        return side.Other is { Pod: var pod } && IsFor(policy, side.Other)
            // namespaceSelector: the pod's namespace by its labels; without one, only the policy's own.
            && (peer["namespaceSelector"] is { } namespaces
                ? LabelSelector.Selects(namespaces, cluster.Namespace(pod.Namespace()).Labels())
                : pod.Namespace() == policy.Namespace())
            // podSelector: the pod by its labels; without one, every pod there.
            && LabelSelector.Selects(peer["podSelector"], pod.Labels());
    }

    public static bool IsPort(JsonNode port, Side side)
    {
        // protocol: TCP unless it says otherwise.
        var protocol = port.Text("protocol") ?? "TCP";
        if (protocol != side.Connection.Protocol)
            return false;
        // port: a number, or the name of a port of the pod that is connected to; without it, every port of the protocol.
        if (port["port"] is not { } wanted)
            return true;
        if (wanted.GetValueKind() == JsonValueKind.String)
            return PodSight.HasNamedPort(side.Server, wanted.GetValue<string>(), protocol, side.Connection);
        // endPort: the last port of a range that begins with port.
        var first = wanted.GetValue<int>();
        return side.Connection.Port >= first && side.Connection.Port <= (port["endPort"]?.GetValue<int>() ?? first);
    }

    private static IEnumerable<JsonNode> Selection(JsonNode policy) =>
        new[] { policy["spec"]?["podSelector"], policy["spec"]?["policyTypes"] }.OfType<JsonNode>();
}
