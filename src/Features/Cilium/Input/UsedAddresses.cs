using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>The addresses that the input shows to be in use.</summary>
internal static class UsedAddresses
{
    public static IEnumerable<IpAddress> OfNodes(CiliumInput input) =>
        Parse(input[SourceKinds.Node].SelectMany(node => node.Json.ItemsAt("status", "addresses")).Select(address => address.TextAt("address")));

    public static IEnumerable<IpAddress> OfServices(CiliumInput input) => Parse(input[SourceKinds.Service].SelectMany(service =>
        service.Spec.ItemsAt("clusterIPs").Select(address => address.ToString())
            .Concat(service.Json.ItemsAt("status", "loadBalancer", "ingress").Select(ingress => ingress.TextAt("ip")))));

    private static IEnumerable<IpAddress> Parse(IEnumerable<string?> texts) => texts.Select(IpAddress.ParseOrNull).OfType<IpAddress>();
}
