namespace Fabric.Policy.Tests.Oracle;

/// <summary>What must have had a part in decisions, as <see cref="Coverage"/> names it.</summary>
internal static class ExpectedCoverage
{
    private static readonly string[] Selector =
    [
        "={}", ".matchLabels", ".matchExpressions.operator=In", ".matchExpressions.operator=NotIn", ".matchExpressions.operator=Exists",
        ".matchExpressions.operator=DoesNotExist",
    ];

    private static readonly string[] Ports = ["", "={}", ".port=number", ".port=name", ".endPort", ".protocol=TCP", ".protocol=UDP", ".protocol=SCTP"];

    public static IReadOnlyList<string> All { get; } =
    [
        "to the own node allowed", "to the own node denied",
        .. from direction in new[] { "ingress", "egress" }
           from outcome in new[] { "allowed", "denied" }
           select $"{direction} {outcome} by TrafficPolicy",
        .. from kind in new[] { "TrafficPolicy", "ClusterTrafficPolicy" }
           from peers in new[] { "ingress.from", "egress.to" }
           from peer in new[] { "apiServer={}", "nodeSelector", "outside={}", "outside.cidr", "serviceAccounts" }
           select $"{kind} {peers}.{peer}",
        "ClusterTrafficPolicy ingress.ports.type", "ClusterTrafficPolicy egress.ports.type",
        .. from direction in new[] { "ingress", "egress" }
           from outcome in new[] { "allowed by Admin", "denied by Admin", "allowed by NetworkPolicy", "denied by NetworkPolicy", "allowed by Baseline", "denied by Baseline", "allowed by Default" }
           select $"{direction} {outcome}",
        .. new[] { "ingress.from", "egress.to" }.SelectMany(NetworkPolicyFields),
        .. new[] { "ingress.from", "egress.to" }.SelectMany(ClusterNetworkPolicyFields),
        .. Selector.Select(part => $"NetworkPolicy podSelector{part}"),
        "NetworkPolicy policyTypes=Ingress", "NetworkPolicy policyTypes=Egress",
        "ClusterNetworkPolicy egress.to.networks", "ClusterNetworkPolicy egress.to.nodes={}", "ClusterNetworkPolicy egress.to.nodes.matchLabels",
        "ClusterNetworkPolicy subject.namespaces.matchLabels", "ClusterNetworkPolicy subject.pods.podSelector.matchLabels",
        "MultiNetworkPolicy ingress.from.podSelector", "MultiNetworkPolicy ingress.from.ipBlock", "MultiNetworkPolicy ingress.ports.port=number",
        "MultiNetworkPolicy egress.to.podSelector", "MultiNetworkPolicy egress.to.ipBlock", "MultiNetworkPolicy egress.ports.port=number",
    ];

    private static IEnumerable<string> NetworkPolicyFields(string peers) =>
    [
        .. Selector.Select(part => $"NetworkPolicy {peers}.podSelector{part}"), .. Selector.Select(part => $"NetworkPolicy {peers}.namespaceSelector{part}"),
        $"NetworkPolicy {peers}.ipBlock.cidr", $"NetworkPolicy {peers}.ipBlock.except",
        .. Ports.Select(part => $"NetworkPolicy {peers.Split('.')[0]}.ports{part}"),
    ];

    private static IEnumerable<string> ClusterNetworkPolicyFields(string peers)
    {
        var rule = $"ClusterNetworkPolicy {peers.Split('.')[0]}";
        return
        [
            // An element of a newer API.
            $"ClusterNetworkPolicy {peers}={{}}",
            .. new[] { "Accept", "Deny", "Pass" }.Select(action => $"{rule}.action={action}"),
            .. from selector in new[] { "namespaces", "pods.namespaceSelector", "pods.podSelector" }
               from part in Selector
               select $"ClusterNetworkPolicy {peers}.{selector}{part}",
            .. from protocol in new[] { "tcp", "udp", "sctp" }
               from port in new[] { "number", "range" }
               select $"{rule}.protocols.{protocol}.destinationPort.{port}",
            $"{rule}.protocols.destinationNamedPort",
        ];
    }
}
