namespace Fabric.EndToEnd.RealEnds;

/// <summary>A dual-stack Service with every kind of address.</summary>
/// <param name="IsLocal">Whether both traffic policies are Local.</param>
internal sealed record LabService(int Number, string Name, bool IsLocal, IReadOnlyList<End> Endpoints)
{
    public const int Port = 80;

    public static string AddressPool => """
        apiVersion: fabric.cni.dev/v1alpha1
        kind: AddressPool
        metadata: {name: services}
        spec: {addresses: [10.90.0.100-10.90.0.199, 'fd00:90::100-fd00:90::199']}
        """;

    public DualAddress ClusterIp => DualAddress.Parse($"10.96.0.{100 + Number}", $"fd00:96::{100 + Number}");

    /// <summary>A node of the first rack announces it.</summary>
    public DualAddress LoadBalancerIp => DualAddress.Parse($"10.90.0.{100 + Number}", $"fd00:90::{100 + Number}");

    public int NodePort => 30_000 + 2 * Number;

    /// <summary>It has one for each node, to which the routers send it.</summary>
    public DualAddress ExternalIp(EndToEndNode entry) =>
        DualAddress.Parse($"10.93.{entry.Lab.Index}.{100 + Number}", $"fd00:93:{entry.Lab.Index}::{100 + Number}");

    public string Manifest(IEnumerable<EndToEndNode> nodes)
    {
        var policy = IsLocal ? "Local" : "Cluster";
        var ports = TargetPort.From(0).Select((port, index) =>
            $"{{name: p{index}, protocol: {port.Protocol}, port: {Port + port.Number}, nodePort: {NodePort + port.Number}}}");
        return $$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{Name}}, namespace: default, annotations: {fabric.cni.dev/addresses: '{{LoadBalancerIp.V4}},{{LoadBalancerIp.V6}}'} }
            spec: {type: LoadBalancer, ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack, clusterIP: {{ClusterIp.V4}}, clusterIPs: [{{ClusterIp}}],
              externalIPs: [{{string.Join(", ", nodes.Select(ExternalIp))}}], internalTrafficPolicy: {{policy}}, externalTrafficPolicy: {{policy}},
              ports: [{{string.Join(", ", ports)}}]}
            ---
            {{EndpointSlice(isV6: false)}}
            ---
            {{EndpointSlice(isV6: true)}}
            """;
    }

    private string EndpointSlice(bool isV6)
    {
        var endpoints = Endpoints.Select(end => $"{{addresses: ['{end.Address[isV6]}']{(end.Node is null ? "" : $", nodeName: {end.Node.Lab.Name}")}}}");
        var ports = TargetPort.From(TargetPort.Open).Select((port, index) => $"{{name: p{index}, protocol: {port.Protocol}, port: {port.Number}}}");
        return $$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{Name}}-{{(isV6 ? 6 : 4)}}, namespace: default, labels: {kubernetes.io/service-name: {{Name}} } }
            addressType: IPv{{(isV6 ? 6 : 4)}}
            endpoints: [{{string.Join(", ", endpoints)}}]
            ports: [{{string.Join(", ", ports)}}]
            """;
    }
}
