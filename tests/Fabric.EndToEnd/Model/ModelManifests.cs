using System.Text.Json;

namespace Fabric.EndToEnd.Model;

/// <summary>The model's objects as Kubernetes manifests.</summary>
internal static class ModelManifests
{
    public static string EgressAddress => $$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: EgressAddress
        metadata: {name: model}
        spec: {addresses: [{{ModelLab.Both(ModelLab.EgressIp)}}], namespaceSelector: {}, podSelector: {matchLabels: {app: {{ClusterModel.EgressApp}} } } }
        """;

    public static string Pools => """
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: blocks}
        spec: {subnets: [{cidr: 10.60.0.0/24, blockPrefixLength: 29}, {cidr: 'fd00:60::/64'}], podSelector: {matchLabels: {addresses: Block}}}
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: fixed}
        spec: {subnets: [{cidr: 10.61.0.0/24}, {cidr: 'fd00:61::/64'}], allocation: Persistent, autoAssign: false}
        """;

    public static string Claim(string name) =>
        $$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPClaim, metadata: {name: {{name}}, namespace: default}, spec: {pool: fixed} }""";

    /// <summary>The objects that operations change, as a rendered chart has them.</summary>
    public static string Chart(ClusterModel model, IReadOnlyList<EndToEndNode> nodes) => string.Join("\n---\n",
    [
        Service(model.ServiceFault), model.HasEgressIp ? EgressAddress : "", .. model.Policies.Select(policy => Policy(policy.Key, policy.Value)),
        .. model.Pods.Select(pod => Pod(pod.Key, pod.Value.App, nodes[pod.Value.Node], pod.Value.Source)),
    ]);

    public static string Pod(string name, string app, EndToEndNode node, AddressSource source) => $$"""
        apiVersion: v1
        kind: Pod
        metadata: {name: {{name}}, namespace: default, labels: {app: {{app}}, addresses: {{source}}, role: {{name}} },
          annotations: {fabric.cni.dev/ip-claim: '{{(source == AddressSource.Claim ? name : "")}}'} }
        spec: {nodeName: {{node.Lab.Name}}, terminationGracePeriodSeconds: 0, containers: [{name: main, image: none,
          ports: [{containerPort: {{ModelLab.TargetPort}} }, {containerPort: {{ModelLab.TargetPort}}, protocol: UDP}]}]}
        """;

    public static string Service(ServiceFault fault) => $$"""
        apiVersion: v1
        kind: Service
        metadata: {name: web, namespace: default}
        spec: {type: LoadBalancer, clusterIP: {{ModelLab.AddressOf(Host.ClusterIp, v6: false)}},
          clusterIPs: [{{ModelLab.Both(v6 => ModelLab.AddressOf(Host.ClusterIp, v6))}}], ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack,
          selector: {role: {{(fault == ServiceFault.Selector ? "other" : ClusterModel.Web)}} },
          ports: {{Ports($"port: {ModelLab.Port + (fault == ServiceFault.Port ? 1 : 0)}, targetPort: {TargetPortOf(fault)}")}} }
        """;

    /// <summary>As the EndpointSlice controller would write it, which does not run here.</summary>
    public static string EndpointSlice(Pod pod, bool v6, ServiceFault fault) => $$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: web-{{(v6 ? 6 : 4)}}, namespace: default,
          labels: {kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io} }
        addressType: IPv{{(v6 ? 6 : 4)}}
        endpoints: [{{(fault == ServiceFault.Selector ? "" : $"{{addresses: ['{(v6 ? pod.AddressV6 : pod.Address)}'], nodeName: {pod.Node.Lab.Name} }}")}}]
        ports: {{Ports($"port: {TargetPortOf(fault)}")}}
        """;

    /// <summary>In JSON, which the admin socket takes too.</summary>
    public static string Policy(string name, ModelPolicy policy) =>
        JsonSerializer.Serialize(policy.Mode == PolicyMode.Admin ? ClusterPolicy(name, policy) : NetworkPolicy(name, policy));

    private static string Ports(string numbers) => $"[{{name: tcp, {numbers}, protocol: TCP}}, {{name: udp, {numbers}, protocol: UDP}}]";

    private static int TargetPortOf(ServiceFault fault) => ModelLab.TargetPort + (fault == ServiceFault.TargetPort ? 1 : 0);

    private static object NetworkPolicy(string name, ModelPolicy policy)
    {
        var annotations = new Dictionary<string, string>
        {
            ["fabric.cni.dev/egress-domains"] = string.Join(", ", policy.Rules.OfType<NameRule>()),
            ["fabric.cni.dev/audit"] = policy.Mode == PolicyMode.Audited ? "true" : "false",
        };
        object[] egress =
        [
            new { ports = new[] { new { port = 53, protocol = "UDP" } } },
            .. policy.Rules.OfType<WebRule>().Select(_ => new { to = new[] { new { podSelector = Selector(ClusterModel.Web) } } }),
            .. policy.Rules.OfType<AddressRule>().Select(rule => new
            {
                to = ModelLab.Families.Select(v6 => new { ipBlock = new { cidr = $"{ModelLab.AddressOf(rule.Host, v6)}/{(v6 ? 128 : 32)}" } }),
            }),
        ];
        return new
        {
            apiVersion = "networking.k8s.io/v1",
            kind = "NetworkPolicy",
            metadata = new { name, @namespace = "default", annotations },
            spec = new { podSelector = Selector(policy.App), policyTypes = (string[])["Egress"], egress },
        };
    }

    private static object ClusterPolicy(string name, ModelPolicy policy) => new
    {
        apiVersion = "policy.networking.k8s.io/v1beta1",
        kind = "ClusterNetworkPolicy",
        metadata = new { name },
        spec = new
        {
            tier = "Admin",
            priority = 1,
            subject = new { pods = new { namespaceSelector = new { }, podSelector = Selector(policy.App) } },
            egress = policy.Rules.Cast<NameRule>().Select(rule => new
            {
                action = "Accept",
                to = new[] { new { domainNames = new[] { rule.Pattern } } },
                protocols = ((bool[])[false, true]).Where(isUdp => isUdp == (rule.IsUdp ?? isUdp))
                    .Select(isUdp => new Dictionary<string, object> { [isUdp ? "udp" : "tcp"] = new { destinationPort = new { number = ModelLab.Port } } }),
            }),
        },
    };

    private static object Selector(string app) => new { matchLabels = new { app } };
}
