using System.Text.Json.Nodes;
using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Compatibility;

/// <summary>What a cluster has of Cilium. Its custom resources outlive its DaemonSet.</summary>
/// <param name="Settings">The ConfigMap <c>cilium-config</c>; empty if there is none.</param>
/// <param name="PodCidrs">The pod CIDRs that its CiliumNodes have.</param>
/// <param name="Objects">The objects of the kinds in <see cref="Conversions"/> as NAMESPACE/NAME, by resource.</param>
internal sealed record CiliumInstallation(
    bool IsRunning, IReadOnlyDictionary<string, string> Settings, IReadOnlyList<Cidr> PodCidrs, ILookup<string, string> Objects)
{
    private const string NetworkPolicies = "networkpolicies.networking.k8s.io", Nodes = "ciliumnodes.cilium.io";

    private static readonly string[] s_policies = [NetworkPolicies, "trafficpolicies.fabric.cni.dev", "clustertrafficpolicies.fabric.cni.dev"];

    /// <summary>Cilium's resources, and those that they become. A policy keeps its name.</summary>
    public static IReadOnlyList<(string Source, string[] Targets, bool IsPolicy)> Conversions { get; } =
    [
        ("ciliumnetworkpolicies.cilium.io", s_policies, true),
        ("ciliumclusterwidenetworkpolicies.cilium.io", s_policies, true),
        ("ciliumloadbalancerippools.cilium.io", ["addresspools.fabric.cni.dev"], false),
        ("ciliumbgpclusterconfigs.cilium.io", ["bgppeers.fabric.cni.dev"], false),
        ("ciliumbgppeeringpolicies.cilium.io", ["bgppeers.fabric.cni.dev"], false),
        ("ciliumegressgatewaypolicies.cilium.io", ["egressaddresses.fabric.cni.dev"], false),
    ];

    public static async Task<CiliumInstallation> ReadAsync(CheckedCluster cluster, CancellationToken cancellationToken)
    {
        var isRunning = cluster.DaemonSets.Contains("cilium");
        var configMaps = isRunning ? await ListAsync("configmaps", "--field-selector=metadata.name=cilium-config") : [];
        var settings = (configMaps.FirstOrDefault()?["data"]?.AsObject() ?? []).ToDictionary(entry => entry.Key, entry => $"{entry.Value}".Trim());
        var nodes = isRunning && cluster.Definitions.Contains(Nodes) ? await ListAsync(Nodes) : [];
        var cidrs = nodes.SelectMany(node => node?["spec"]?["ipam"]?["podCIDRs"] as JsonArray ?? []).Select(cidr => Cidr.ParseOrNull($"{cidr}"));
        var resources = Conversions.Where(kind => cluster.Definitions.Contains(kind.Source)).SelectMany(kind => kind.Targets.Prepend(kind.Source))
            .Distinct().Where(resource => resource == NetworkPolicies || cluster.Definitions.Contains(resource));
        var objects = new List<(string Resource, string Name)>();
        foreach (var resource in resources)
        {
            objects.AddRange((await ListAsync(resource))
                .Select(item => (resource, $"{item!["metadata"]!["namespace"]}/{item["metadata"]!["name"]}".TrimStart('/'))));
        }
        return new CiliumInstallation(isRunning, settings, [.. cidrs.OfType<Cidr>()], objects.ToLookup(entry => entry.Resource, entry => entry.Name));

        async Task<JsonArray> ListAsync(params string[] arguments) =>
            JsonNode.Parse(await cluster.Kubectl.ReadAsync(["get", .. arguments, "-A", "-o", "json"], cancellationToken))!["items"]!.AsArray();
    }
}
