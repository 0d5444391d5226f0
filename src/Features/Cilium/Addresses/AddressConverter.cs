using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Cilium;

/// <summary>Converts the objects that become AddressPools, and names the Services that would not keep their addresses.</summary>
internal static class AddressConverter
{
    private const string ExcludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

    public static void Convert(CiliumInput input, ConversionOutput output)
    {
        var pools = new LoadBalancerPools(input, output).Convert();
        new EgressGateways(input, output, pools).Convert();
        foreach (var service in input[SourceKinds.Service].Where(IsServedByCilium))
        {
            CheckRequest(service, output);
            CheckStatus(service, pools, output);
        }
        if (pools.Count == 0)
            return;
        // Cilium ignores the label, which kubeadm and Talos put on control plane nodes.
        if (!input.IsCluster || input[SourceKinds.Node].Any(node => node.Labels.ContainsKey(ExcludeLabel)))
            output.SetValue("options.ignore-exclude-lb", "on");
        if (input.Config["default-lb-service-ipam"] is "none" or "nodeipam")
        {
            output.Note(NoteKind.ChangedMeaning, input.Config.Source, "default-lb-service-ipam",
                "Fabric's pools also serve Services without a loadBalancerClass.",
                "Limit the pools with a serviceSelector.");
        }
        if (IpAddress.ParseOrNull(input.Config[HelmValues.ApiHost]) is { } host && pools.Any(pool => pool.Ranges.Any(range => range.Contains(host))))
        {
            output.Note(NoteKind.Action, input.Config.Source, HelmValues.ApiHost,
                "The API server's address is in a LoadBalancer pool. Fabric needs the API server before it can announce any address.",
                "Set apiServer.host to an address that works without a network plugin.");
        }
    }

    private static bool IsServedByCilium(SourceObject service) => service.Spec.TextAt("type") == "LoadBalancer"
        && service.Spec.TextAt("loadBalancerClass") is null or CiliumServices.BgpClass or CiliumServices.Layer2Class;

    private static void CheckRequest(SourceObject service, ConversionOutput output)
    {
        var cilium = ServiceAnnotations.First(service.Annotations, CiliumServices.Addresses);
        var requested = Parse($"{cilium?.Value},{service.Spec.TextAt("loadBalancerIP")}");
        if (requested.CountBy(address => address.IsV6).Any(family => family.Value > 1))
        {
            output.Note(NoteKind.Narrowed, service, cilium?.Name, "A Service has one address of each IP family. It keeps the first of its status.",
                "Request only that one, and create a Service for each of the others.");
        }
        var current = requested.Concat(StatusOf(service)).ToList();
        if (ServiceAnnotations.First(service.Annotations, ServiceAnnotations.Addresses) is var (name, value) && name != cilium?.Name && current.Count > 0
            && !Parse(value).TrueForAll(current.Contains))
        {
            output.Note(NoteKind.ChangedMeaning, service, name, "Cilium ignores this annotation, but Fabric would give the Service the address that it names.",
                "Remove the annotation.");
        }
    }

    private static void CheckStatus(SourceObject service, IReadOnlyList<ConvertedPool> pools, ConversionOutput output)
    {
        var isAssigned = service.Json.ItemsAt("status", "conditions").Any(c => c.TextAt("type")?.EndsWith("request-satisfied", StringComparison.Ordinal) == true
            || c.TextAt("type") == "cilium.io/IPAMRequestSatisfied");
        var labels = CiliumServices.SelectableLabels(new ObjectMeta(service.Name, service.Namespace, Labels: service.Labels));
        var ranges = pools.Where(pool => pool.Services.Matches(labels)).SelectMany(pool => pool.Ranges).ToList();
        if (isAssigned && !StatusOf(service).All(address => ranges.Exists(range => range.Contains(address))))
        {
            output.Note(NoteKind.Narrowed, service, "status.loadBalancer",
                "No converted pool has its address and selects it. The address stays in its status, but no node answers ARP or NDP for it.",
                "If it must be announced, add an AddressPool for it.");
        }
    }

    private static IEnumerable<IpAddress> StatusOf(SourceObject service) =>
        service.Json.ItemsAt("status", "loadBalancer", "ingress").Select(ingress => IpAddress.ParseOrNull(ingress.TextAt("ip"))).OfType<IpAddress>();

    private static List<IpAddress> Parse(string list) =>
        [.. list.Split(',', StringSplitOptions.TrimEntries).Select(IpAddress.ParseOrNull).OfType<IpAddress>().Distinct()];
}
