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

    /// <param name="spec">Further members of its spec in YAML's flow style, each followed by a comma.</param>
    public static async Task<Service> CreateAsync(KernelLab lab, IReadOnlyList<Pod> endpoints, string type = "ClusterIP", string spec = "")
    {
        var made = new Service(Interlocked.Increment(ref s_count));
        foreach (var v6 in (bool[])[false, true])
        {
            await lab.Api.CreateAsync($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: {{made.Name}}-{{(v6 ? 6 : 4)}}, namespace: default, labels: {kubernetes.io/service-name: {{made.Name}} } }
                addressType: {{(v6 ? "IPv6" : "IPv4")}}
                endpoints: [{{string.Join(", ", endpoints.Select(pod => $"{{addresses: ['{pod.Ip(v6)}'], nodeName: {pod.Node.Lab.Name}}}"))}}]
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
