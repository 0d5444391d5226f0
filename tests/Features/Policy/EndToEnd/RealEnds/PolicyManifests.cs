using System.Net;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>Drawn policies as Kubernetes manifests. Pods and nodes have their name as the label <c>name</c>.</summary>
internal static class PolicyManifests
{
    /// <summary>The policy that lets pods reach the resolver, which is not among the servers.</summary>
    public static DrawnPolicy ForLookups(Round round) => new($"seed{round.Seed}-dns", PolicyKind.Admin, 0, [.. round.Lookups.Select(l => l.Pod).Distinct()],
        Direction.Egress, Isolates: false, IsAudited: false,
        [new Rule(RuleAction.Allow, new Peer.IpBlock([new IPNetwork(RealEndsLab.Resolver, 32)], []), [new TargetPort(IsUdp: true, 53)])]);

    public static string Of(IEnumerable<DrawnPolicy> policies) => string.Join("\n---\n", policies.Select(Of));

    private static string Of(DrawnPolicy policy)
    {
        var audit = $"fabric.cni.dev/audit: '{(policy.IsAudited ? "true" : "false")}'";
        var (pods, direction) = (Selector(policy.Pods), policy.Direction);
        var (apiVersion, kind, metadata, spec) = policy.Kind switch
        {
            PolicyKind.NetworkPolicy => ("networking.k8s.io/v1", "NetworkPolicy", $"namespace: default, annotations: {{{audit}{DomainAnnotation(policy)}}}",
                $"podSelector: {pods}, policyTypes: [{direction}]"),
            PolicyKind.Admin or PolicyKind.Baseline => ("policy.networking.k8s.io/v1beta1", "ClusterNetworkPolicy", $"annotations: {{{audit}}}",
                $"tier: {policy.Kind}, priority: {policy.Priority}, subject: {{pods: {{namespaceSelector: {{}}, podSelector: {pods}}}}}"),
            _ => ("fabric.cni.dev/v1alpha1", $"{policy.Kind}",
                $"{(policy.Kind == PolicyKind.TrafficPolicy ? "namespace: default, " : "")}annotations: {{{audit}}}",
                $"podSelector: {pods}, isolate: [{(policy.Isolates ? direction : "")}]"),
        };
        var rules = policy.Rules.Where(rule => policy.Kind != PolicyKind.NetworkPolicy || rule.Peer is not Peer.Domains)
            .Select(rule => $"\n    {Of(policy, rule)}");
        return $$"""
            apiVersion: {{apiVersion}}
            kind: {{kind}}
            metadata: {name: {{policy.Name}}, {{metadata}} }
            spec: { {{spec}}, {{(direction == Direction.Ingress ? "ingress" : "egress")}}: [{{string.Join(',', rules)}}]}
            """;
    }

    private static string Of(DrawnPolicy policy, Rule rule)
    {
        var isTiered = policy.Kind is PolicyKind.Admin or PolicyKind.Baseline;
        var action = policy.Kind == PolicyKind.NetworkPolicy ? "" : $"action: {(isTiered && rule.Action == RuleAction.Allow ? "Accept" : rule.Action)}, ";
        var peers = isTiered ? $"[{TieredPeer(rule.Peer)}]" : List(Peers(rule.Peer));
        var ports = rule.Ports switch
        {
            null => "",
            _ when isTiered => $", protocols: {List(rule.Ports.Select(TieredPort))}",
            _ => $", ports: {List(rule.Ports.Select(port => $"{{protocol: {port.Protocol}, port: {port.Number}}}"))}",
        };
        return $"{{{action}{(policy.Direction == Direction.Ingress ? "from" : "to")}: {peers}{ports}}}";
    }

    private static IEnumerable<string> Peers(Peer peer) => peer switch
    {
        Peer.Pods pods => [$"{{podSelector: {Selector(pods.Selected)}}}"],
        Peer.Nodes nodes => [$"{{nodeSelector: {Selector(nodes.Selected)}}}"],
        Peer.IpBlock block => block.Cidrs.Select(cidr =>
            $"{{ipBlock: {{cidr: '{cidr}', except: {Quoted(block.Except.Where(except => cidr.Contains(except.BaseAddress)))}}}}}"),
        Peer.Outside outside => outside.Cidrs?.Select(cidr => $"{{outside: {{cidr: '{cidr}'}}}}") ?? ["{outside: {}}"],
        Peer.Domains domains => domains.Names.Select(name => $"{{domain: {name}}}"),
        _ => throw new ArgumentOutOfRangeException(nameof(peer)),
    };

    private static string TieredPeer(Peer peer) => peer switch
    {
        Peer.Pods pods => $"{{pods: {{namespaceSelector: {{}}, podSelector: {Selector(pods.Selected)}}}}}",
        Peer.Nodes nodes => $"{{nodes: {Selector(nodes.Selected)}}}",
        Peer.IpBlock { Except: [] } block => $"{{networks: {Quoted(block.Cidrs)}}}",
        Peer.Domains domains => $"{{domainNames: {Quoted(domains.Names)}}}",
        _ => throw new ArgumentOutOfRangeException(nameof(peer)),
    };

    private static string TieredPort(TargetPort port) => $$"""{ {{(port.IsUdp ? "udp" : "tcp")}}: {destinationPort: {number: {{port.Number}} } } }""";

    private static string DomainAnnotation(DrawnPolicy policy)
    {
        var entries = from rule in policy.Rules
                      from name in (rule.Peer as Peer.Domains)?.Names ?? []
                      from port in rule.Ports?.Select(port => $":{port.Number}/{(port.IsUdp ? "udp" : "tcp")}") ?? [""]
                      select name + port;
        return string.Join(", ", entries) is [_, ..] list ? $", fabric.cni.dev/egress-domains: '{list}'" : "";
    }

    private static string Selector(IEnumerable<End> ends) => $"{{matchExpressions: [{{key: name, operator: In, values: {List(ends)}}}]}}";

    private static string Quoted<T>(IEnumerable<T> items) => List(items.Select(item => $"'{item}'"));

    private static string List<T>(IEnumerable<T> items) => $"[{string.Join(", ", items)}]";
}
