using System.Net;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A cluster without kube-proxy that imitates Talos: immutable hosts, KubePrism, host DNS, the ingress firewall and Pod Security.</summary>
public sealed class TalosLab : HelmLab
{
    internal const string Page = "install/talos.md";

    /// <summary>The address on the loopback interface to which CoreDNS forwards.</summary>
    internal const string HostDns = "169.254.116.108";

    private const int KubePrismPort = 7445;

    protected override bool HasImmutableHosts => true;

    protected override string? Missing => base.Missing
        ?? (File.Exists(Shipped.OvsImage) ? null : "out/fabric-ovs-image.tar is not there (make image builds it)");

    /// <summary>The file is in the checkout, because the API server of a guest runs outside it.</summary>
    protected override IReadOnlyList<string> ServerArguments =>
        [$"--admission-control-config-file={Path.Combine(LabCheckout.Root, "tests", "Fabric.EndToEnd", "Helm", "talos-admission.yaml")}"];

    internal LabRelay StartKubePrism(ILabNode node) => new(node.Namespace, IPAddress.Loopback, KubePrismPort, Cluster.Endpoint);

    protected override ILabNode NewNode(LabUnderlay underlay)
    {
        var machine = LabMachine.Create(underlay);
        machine.Namespace.Ip("address", "add", HostDns, "dev", "lo", "scope", "host");
        machine.Namespace.Run(["nft", "-f", "-"], null, Firewall());
        return machine;
    }

    protected override void StartProxy(ILabNode node)
    {
    }

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        runtime.Import(Shipped.OvsImage, "fabric-ovs:dev");
        runtime.Tag("docker.io/library/fabric-ovs:dev", "registry.example/fabric-ovs:0.2.0");
    }

    /// <summary>The input chain of Talos with the default action block, the kubelet's port, and the manual's rules.</summary>
    private static string Firewall()
    {
        var documents = KubernetesApi.Manifest.Read(Manual.FilesOf(Manual.Section(Page, "The ingress firewall"))["firewall.yaml"]);
        var rules =
            from document in documents
            let selector = document["portSelector"]!
            select $"ip saddr {{ {Join(document["ingress"]!.AsArray().Select(rule => rule!["subnet"]))} }} "
                + $"{selector["protocol"]} dport {{ {Join(selector["ports"]!.AsArray())} }} accept";
        return $$"""
            table inet talos {
                chain ingress {
                    type filter hook input priority mangle + 10; policy drop;
                    iifname lo accept
                    ct state established,related accept
                    ct state invalid drop
                    meta l4proto { icmp, icmpv6 } limit rate 5/second accept
                    ip saddr {{ClusterCidr}} ip daddr { {{ClusterCidr}}, {{HostDns}} } accept
                    tcp dport 10250 accept
                    {{string.Join('\n', rules).Replace("192.168.1.0/24", "10.90.0.0/24", StringComparison.Ordinal)}}
                }
            }
            """;

        static string Join(IEnumerable<JsonNode?> values) => string.Join(", ", values.Select(value => $"{value}"));
    }
}
