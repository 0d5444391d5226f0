using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>The meaning of ClusterNetworkPolicy (policy.networking.k8s.io/v1beta1).</summary>
internal static class ClusterNetworkPolicyOracle
{
    /// <returns>Null if no rule of the tier matches.</returns>
    public static Decision? Decide(Side side, ApiObjects cluster, string tier)
    {
        // tier, priority: within a tier, the smallest priority comes first.
        var policies = cluster.Of("ClusterNetworkPolicy")
            .Where(policy => policy["spec"].Text("tier") == tier && IsSubject(policy["spec"]!["subject"]!, side.Own.Pod, cluster));
        foreach (var equals in policies.GroupBy(policy => policy["spec"]!["priority"]!.GetValue<int>()).OrderBy(group => group.Key))
        {
            var answers = equals.Select(policy => FirstRule(policy, side, cluster)).OfType<Answer>().ToList();
            if (answers.Count == 0)
                continue;
            // Of policies with equal priority, any may decide.
            if (answers.Select(answer => answer.Action).Distinct().Count() > 1)
                return new Decision(null, tier, string.Join(" or ", answers), [.. answers.SelectMany(answer => answer.Read)]);
            // action: Accept and Deny are final, Pass skips the rest of the tier.
            return new Decision(answers[0].Action == "Accept", tier, answers[0].ToString(), answers[0].Read) { IsPass = answers[0].Action == "Pass" };
        }
        return null;
    }

    /// <summary>ingress, egress: the first rule that matches counts.</summary>
    private static Answer? FirstRule(JsonNode policy, Side side, ApiObjects cluster)
    {
        foreach (var (index, rule) in policy["spec"].Items(side.Rules).Index())
        {
            var (action, place) = (rule.Text("action")!, $"{policy.Key()}, {side.Rules}[{index}]");
            // from, to: a peer without any field that is known asks for something newer. Then Accept matches nothing, and the others deny everything.
            if (rule.Items(side.Peers).Any(peer => !IsKnown(peer, side)))
            {
                if (action == "Accept")
                    continue;
                return new Answer("Deny", place, [rule]);
            }
            // protocols: any of them; without the field, all traffic, also of protocols that have no ports.
            if (rule.Items(side.Peers).Any(peer => IsPeer(peer, side, cluster))
                && (rule["protocols"] is null || rule.Items("protocols").Any(protocol => IsProtocol(protocol, side))))
                return new Answer(action, place, [rule, policy["spec"]!["subject"]!]);
        }
        return null;
    }

    /// <summary>subject: pods by their namespaces, or by their namespaces and their own labels.</summary>
    private static bool IsSubject(JsonNode subject, JsonNode pod, ApiObjects cluster) => IsPod(subject, pod, cluster);

    private static bool IsKnown(JsonNode peer, Side side) =>
        peer["namespaces"] is not null || peer["pods"] is not null || !side.IsIngress && (peer["networks"] ?? peer["nodes"]) is not null;

    private static bool IsPeer(JsonNode peer, Side side, ApiObjects cluster) =>
        // networks: by address, whoever has it.
        peer.Items("networks").Any(block => AddressBlock.Has(block.GetValue<string>(), [], side))
        // nodes: the nodes that it selects, at any of their addresses.
        || peer["nodes"] is { } nodes && cluster.Of("Node").Any(node => LabelSelector.Selects(nodes, node.Labels())
            && (node.Name() == side.NodeAmongPods?.Name
                || node["status"].Items("addresses").Any(address => address.Text("address") == side.OtherAddress.ToString())))
        || side.Other is { Pod: var pod } && IsPod(peer, pod, cluster);

    private static bool IsPod(JsonNode selection, JsonNode pod, ApiObjects cluster)
    {
        var labels = cluster.Namespace(pod.Namespace()).Labels();
        // namespaces: all pods of the namespaces that it selects.
        if (selection["namespaces"] is { } namespaces)
            return LabelSelector.Selects(namespaces, labels);
        // pods: those that podSelector selects, in the namespaces that namespaceSelector selects.
        return selection["pods"] is { } pods
            && LabelSelector.Selects(pods["namespaceSelector"], labels) && LabelSelector.Selects(pods["podSelector"], pod.Labels());
    }

    private static bool IsProtocol(JsonNode protocol, Side side)
    {
        // destinationNamedPort: a port of the pod that is connected to, with the protocol that it has there.
        if (protocol.Text("destinationNamedPort") is { } name)
            return PodSight.HasNamedPort(side.Server, name, protocol: null, side.Connection);
        // tcp, udp, sctp: the protocol.
        if (protocol[side.Connection.Protocol.ToLowerInvariant()] is not { } wanted)
            return false;
        // destinationPort: a number or a range; without it, every port of the protocol.
        var (port, range) = (side.Connection.Port, wanted["destinationPort"]?["range"]);
        return wanted["destinationPort"] is null
            || (range is null
                ? wanted["destinationPort"]!["number"]!.GetValue<int>() == port
                : port >= range["start"]!.GetValue<int>() && port <= range["end"]!.GetValue<int>());
    }

    private sealed record Answer(string Action, string Place, ImmutableArray<JsonNode> Read)
    {
        public override string ToString() => $"{Place} ({Action})";
    }
}
