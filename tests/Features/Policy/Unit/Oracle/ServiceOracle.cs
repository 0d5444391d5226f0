using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Where a host sends what pods send to Services (core/v1 and discovery.k8s.io/v1).</summary>
internal static class ServiceOracle
{
    private static readonly string[] PodBlocks = ["10.244.0.0/16", "fd00:10:244::/48"];

    /// <summary>
    /// The connections that the host may make of one to a Service, without those to pods: these come back to the bridge, and are judged there like any other.
    /// </summary>
    public static ImmutableArray<Connection> Outside(ApiObjects cluster, Connection connection) =>
    [
        .. from service in cluster.Of("Service")
           where service["spec"].Items("clusterIPs").Any(ip => ip.GetValue<string>() == connection.Destination.ToString())
           from port in service["spec"].Items("ports")
           where port["port"]!.GetValue<int>() == connection.Port && ProtocolOf(port) == connection.Protocol
           from slice in cluster.Of("EndpointSlice")
           where slice.Namespace() == service.Namespace() && slice.Labels().Text("kubernetes.io/service-name") == service.Name()
           // ports[].name: the Service's port that it belongs to.
           from target in slice.Items("ports")
           where target.Text("name") == port.Text("name") && ProtocolOf(target) == ProtocolOf(port)
           from endpoint in slice.Items("endpoints").SelectMany(e => e.Items("addresses")).Select(a => IPAddress.Parse(a.GetValue<string>()))
           where endpoint.AddressFamily == connection.Destination.AddressFamily && !PodBlocks.Any(block => AddressBlock.Contains(block, endpoint))
           select connection with
           {
               Destination = endpoint, Port = target["port"]!.GetValue<int>(),
               ToNode = LabNode.All.FirstOrDefault(node => node.Address.Equals(endpoint))?.Name,
           },
    ];

    private static string ProtocolOf(JsonNode port) => port.Text("protocol") ?? "TCP";
}
