namespace Fabric.Kernel;

/// <summary>A dual-stack Service for TCP, UDP and SCTP, with its EndpointSlices. It stays until the lab ends.</summary>
internal sealed record Service(int Number)
{
    /// <summary>Forwards to the pods' servers.</summary>
    public const int Port = 80;

    /// <summary>Forwards to <see cref="SpareTargetPort"/>, where only a <see cref="Connection"/> listens.</summary>
    public const int SparePort = 81, SpareTargetPort = 8081;

    private static int s_count;

    public string Name => $"service-{Number}";

    public int NodePort => 30000 + Number;

    public string ClusterIp(bool v6) => v6 ? $"fd00:10:96::1{Number:00}" : $"10.96.1.{Number}";

    /// <summary>Of the lab's AddressPool.</summary>
    public string LoadBalancerIp(bool v6) => v6 ? $"fd00:90::1{Number:00}" : $"10.90.0.1{Number:00}";

    /// <summary>Of <see cref="CreateRoutedAsync"/>.</summary>
    public string RoutedIp(bool v6) => v6 ? $"2001:db8:1b::{Number}" : $"192.0.2.{Number}";

    /// <param name="spec">Further members of its spec in YAML's flow style, each followed by a comma.</param>
    public static Task<Service> CreateAsync(KernelLab lab, IReadOnlyList<Pod> endpoints, string type = "ClusterIP", string spec = "") =>
        WriteAsync(lab, [.. endpoints.Select(ServiceBackend.Of)], type, spec);

    /// <summary>A LoadBalancer Service with <see cref="RoutedIp"/>, which the machine outside routes to a node, as another load balancer would.</summary>
    public static async Task<Service> CreateRoutedAsync(KernelLab lab, EndToEndNode node, ServiceBackend[] endpoints, string spec)
    {
        var made = await WriteAsync(lab, endpoints, "LoadBalancer", $"{spec} loadBalancerClass: example.com/routed,");
        await lab.Api.SendAsync(HttpMethod.Patch, $"/api/v1/namespaces/default/services/{made.Name}/status", $$"""
            {"status": {"loadBalancer": {"ingress": [{"ip": "{{made.RoutedIp(false)}}"}, {"ip": "{{made.RoutedIp(true)}}"}]} } }
            """);
        foreach (var v6 in (bool[])[false, true])
            lab.Outside.Ip("route", "add", made.RoutedIp(v6), "via", node.Ip(v6));
        return made;
    }

    private static async Task<Service> WriteAsync(KernelLab lab, ServiceBackend[] endpoints, string type, string spec)
    {
        var made = new Service(Interlocked.Increment(ref s_count));
        foreach (var v6 in (bool[])[false, true])
        {
            await lab.Api.CreateAsync($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: {{made.Name}}-{{(v6 ? 6 : 4)}}, namespace: default, labels: {kubernetes.io/service-name: {{made.Name}} } }
                addressType: {{(v6 ? "IPv6" : "IPv4")}}
                endpoints: [{{string.Join(", ", endpoints.Select(e => $"{{addresses: ['{e.Ip(v6)}'], nodeName: {e.Node.Lab.Name}}}"))}}]
                ports: [{{Ports($"{KernelLab.Port}", SpareTargetPort)}}]
                """);
        }
        await lab.Api.CreateAsync($$"""
            apiVersion: v1
            kind: Service
            metadata:
              name: {{made.Name}}
              namespace: default
              annotations: {fabric.cni.dev/addresses: '{{made.LoadBalancerIp(false)}},{{made.LoadBalancerIp(true)}}'}
            spec: { {{spec}} type: {{type}}, ipFamilyPolicy: RequireDualStack, ipFamilies: [IPv4, IPv6],
              clusterIP: {{made.ClusterIp(false)}}, clusterIPs: [{{made.ClusterIp(false)}}, '{{made.ClusterIp(true)}}'],
              ports: [{{Ports(type == "ClusterIP" ? $"{Port}" : $"{Port}, nodePort: {made.NodePort}", SparePort)}}] }
            """);
        return made;
    }

    private static string Ports(string port, int spare) => $$"""
        {name: tcp, protocol: TCP, port: {{port}} }, {name: udp, protocol: UDP, port: {{port}} }, {name: sctp, protocol: SCTP, port: {{port}} },
          {name: spare-tcp, protocol: TCP, port: {{spare}} }, {name: spare-udp, protocol: UDP, port: {{spare}} }
        """;
}

/// <summary>An endpoint of a <see cref="Service"/>: a pod, or a server on a node's own network.</summary>
internal sealed record ServiceBackend(EndToEndNode Node, Func<bool, string> Ip)
{
    public static ServiceBackend Of(Pod pod) => new(pod.Node, pod.Ip);

    public static ServiceBackend OnHost(EndToEndNode node) => new(node, node.Ip);
}
