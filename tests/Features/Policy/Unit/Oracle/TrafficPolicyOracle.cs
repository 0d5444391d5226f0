using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>The meaning of TrafficPolicy and ClusterTrafficPolicy, which share a tier with NetworkPolicies.</summary>
internal static class TrafficPolicyOracle
{
    private static readonly string[] PodBlocks = ["10.244.0.0/16", "fd00:10:244::/48"];

    /// <summary>The decision of a matching rule, whether or not the pod is isolated. Deny rules come first.</summary>
    public static Decision? Match(Side side, ApiObjects cluster) => (
        from policy in Selecting(side, cluster)
        from rule in policy["spec"].Items(side.Rules)
        let isAllowed = rule.Text("action") != "Deny"
        where rule[side.Peers] is null || rule.Items(side.Peers).Any(peer => IsPeer(peer, isAllowed, side, policy, cluster))
        where rule["ports"] is null || rule.Items("ports").Any(port => IsPort(port, side))
        orderby isAllowed
        select new Decision(isAllowed, "TrafficPolicy", $"{policy.Key()}, {rule.GetPath()}", [rule])).FirstOrDefault();

    /// <summary>The decision if no rule of the tier matches; null if no policy of these kinds isolates the pod.</summary>
    public static Decision? Isolate(Side side, ApiObjects cluster)
    {
        var isolating = Selecting(side, cluster).Where(policy => policy["spec"]!["isolate"] is null
            ? policy["spec"].Items(side.Rules).Any()
            : policy["spec"].Items("isolate").Any(direction => $"{direction}" == (side.IsIngress ? "Ingress" : "Egress"))).ToList();
        return isolating.Count == 0 ? null : new Decision(false, "TrafficPolicy", $"{isolating[0].Key()} isolates the pod", []);
    }

    private static IEnumerable<JsonObject> Selecting(Side side, ApiObjects cluster) => cluster.Of("TrafficPolicy").Concat(cluster.Of("ClusterTrafficPolicy"))
        .Where(policy => side.Own.Network is null && IsPod(policy["spec"]!, side.Own.Pod, policy, cluster));

    private static bool IsPod(JsonNode fields, JsonNode pod, JsonNode policy, ApiObjects cluster) =>
        (fields["namespaceSelector"] is { } namespaces
            ? LabelSelector.Selects(namespaces, cluster.Namespace(pod.Namespace()).Labels())
            : policy.Namespace() is null || pod.Namespace() == policy.Namespace())
        && LabelSelector.Selects(fields["podSelector"], pod.Labels())
        && (fields["serviceAccounts"] is null || fields.Items("serviceAccounts").Any(name => $"{name}" == pod["spec"].Text("serviceAccountName")));

    private static bool IsPeer(JsonNode peer, bool isAllowRule, Side side, JsonNode policy, ApiObjects cluster)
    {
        var node = side.NodeAmongPods ?? LabNode.All.FirstOrDefault(each => each.Addresses.Contains(side.OtherAddress));
        if (peer["ipBlock"] is { } block)
            return AddressBlock.Has(block.Text("cidr")!, [.. block.Items("except").Select(except => $"{except}")], side, isAllowRule);
        if (peer["nodeSelector"] is { } nodes)
            return cluster.Of("Node").Any(each => each.Name() == node?.Name && LabelSelector.Selects(nodes, each.Labels()));
        if (peer["apiServer"] is not null)
            return ApiServers(cluster).Any(server => server.Equals(side.OtherAddress) || node?.Addresses.Contains(server) == true);
        if (peer["outside"] is { } outside)
            return node is null && IsOutside(outside, side);
        return side.Other is { Pod: var pod } && IsPod(peer, pod, policy, cluster);
    }

    private static bool IsOutside(JsonNode block, Side side)
    {
        var (address, cidr) = (side.OtherAddress, block.Text("cidr"));
        if (cidr is not null && !AddressBlock.Contains(cidr, address) || block.Items("except").Any(except => AddressBlock.Contains($"{except}", address)))
            return false;
        var isMasqueraded = side.IsIngress && LabNode.All.Any(node => node.Gateway(v6: false).Equals(address) || node.Gateway(v6: true).Equals(address));
        return isMasqueraded
            ? cidr?.EndsWith("/0", StringComparison.Ordinal) != false && !block.Items("except").Any()
            : !PodBlocks.Any(pods => AddressBlock.Contains(pods, address));
    }

    private static IEnumerable<IPAddress> ApiServers(ApiObjects cluster) => cluster.Of("EndpointSlice").Where(slice => slice.Namespace() == "default")
        .SelectMany(slice => slice.Items("endpoints")).SelectMany(endpoint => endpoint.Items("addresses")).Select(address => IPAddress.Parse($"{address}"));

    /// <summary>Every ICMP connection here is a ping.</summary>
    private static bool IsPort(JsonNode port, Side side)
    {
        if (port.Text("protocol") is not ("ICMP" or "ICMPv6"))
            return NetworkPolicyOracle.IsPort(port, side);
        var (protocol, echo) = side.OtherAddress.GetAddressBytes().Length == 4 ? ("ICMP", 8) : ("ICMPv6", 128);
        return side.Connection.Protocol == "ICMP" && port.Text("protocol") == protocol && (port["type"]?.GetValue<int>() ?? echo) == echo;
    }
}
