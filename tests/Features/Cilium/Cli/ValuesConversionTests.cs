using Fabric.Cilium;
using Fabric.CommandLine.Manifests;
using static Fabric.Cli.Tests.Converted;

namespace Fabric.Cli.Tests;

[Trait("Feature", "cilium")]
public sealed class ValuesConversionTests
{
    private const string Kubernetes = "ipam: {mode: kubernetes}";

    [Theory]
    [InlineData("ipv6: {enabled: true}, ipam: {operator: {clusterPoolIPv4PodCIDRList: [10.42.0.0/16], clusterPoolIPv4MaskSize: 25}}",
        "pod-cidr-source:fabric,cluster-cidr:10.42.0.0/16,fd00::/104,node-prefix-length:25,node-prefix-length-v6:120}", "")]
    [InlineData("tunnelProtocol: geneve", "pod-cidr-source:fabric,cluster-cidr:10.0.0.0/16,overlay:geneve}", "Narrowed")]
    [InlineData($"{Kubernetes}, routingMode: native, autoDirectNodeRoutes: true, ipv4NativeRoutingCIDR: 10.0.0.0/8",
        "pod-cidr-source:kubernetes,routing-mode:hybrid,no-masquerade-cidr:10.0.0.0/8}", "")]
    [InlineData($"{Kubernetes}, tunnel: disabled, enableIPv4Masquerade: false", "pod-cidr-source:kubernetes,routing-mode:native,no-masquerade-cidr:0.0.0.0/0}",
        "")]
    [InlineData($"{Kubernetes}, encryption: {{enabled: true, type: wireguard, nodeEncryption: true, strictMode: {{enabled: true}}}}",
        "pod-cidr-source:kubernetes,encryption:wireguard,encryption-strict:on}", "MissingFeature  encrypt-node")]
    [InlineData($"{Kubernetes}, encryption: {{enabled: true}}", "pod-cidr-source:kubernetes,encryption:wireguard}", "ChangedMeaning  enable-ipsec")]
    [InlineData($"{Kubernetes}, kubeProxyReplacement: true, k8sServiceHost: localhost, k8sServicePort: '7445'",
        "pod-cidr-source:kubernetes,services:all},apiServer:{host:localhost,port:7445}", "")]
    [InlineData($"{Kubernetes}, kubeProxyReplacement: strict, k8sServiceHost: auto", "pod-cidr-source:kubernetes,services:all}",
        "Action  kube-proxy-replacement")]
    [InlineData($"{Kubernetes}, kubeProxyReplacement: '${{REPLACE}}'", "pod-cidr-source:kubernetes}", "LeftOut  kube-proxy-replacement")]
    [InlineData($"{Kubernetes}, loadBalancer: {{mode: dsr}}, extraConfig: {{bpf-lb-algorithm: maglev}}, extraArgs: [--enable-host-firewall]",
        "pod-cidr-source:kubernetes}", "MissingFeature  bpf-lb-algorithm; MissingFeature  enable-host-firewall")]
    [InlineData($"{Kubernetes}, routingMode: Native", "pod-cidr-source:kubernetes}", "LeftOut  routing-mode")]
    public void Ciliums_values_become_Fabrics(string values, string options, string notes)
    {
        var output = new ConversionOutput();
        var reader = new FileReader(new ManifestReader("-f").Add("values.yaml", $"{{{values}}}"), new Dictionary<string, string>(), output);

        CiliumConversion.Run(reader.Read(), output);

        Assert.Equal(($"{{options:{{{options}}}", notes), (Plain(output.Values), string.Join("; ", output.Differences())));
    }

    [Fact]
    public void Ciliums_default_pod_CIDR_shrinks_to_a_part_without_nodes()
    {
        var output = From(Config("ipam: cluster-pool") + "{kind: Node, metadata: {name: a}, status: {addresses: [{address: 10.0.0.5}]}}", isCluster: true);

        Assert.Equal("10.1.0.0/16", $"{output.Values["options"]!["cluster-cidr"]}");
    }

    [Theory]
    [InlineData("envoy", new string[0])]
    [InlineData("own", new[] { "MissingFeature web" })]
    public void A_cluster_lacks_the_Gateway_API_only_if_Cilium_serves_a_Gateway(string className, string[] notes) => Assert.Equal(notes,
        From(Config("ipam: kubernetes, enable-gateway-api: 'true'") + Source("GatewayClass", "own", "controllerName: io.cilium/gateway-controller")
            + Source("Gateway", "web", $"gatewayClassName: {className}"), isCluster: true).Differences());

    [Fact]
    public void Objects_and_annotations_without_a_counterpart_are_named() => Assert.Equal(
        ["ChangedMeaning web service.cilium.io/src-ranges-policy", "LeftOut future", "MissingFeature dns"],
        From(Source("CiliumLocalRedirectPolicy", "dns", "") + Source("CiliumTeleporter", "future", "")
            + Source("Service", "web", "", "annotations: {service.cilium.io/src-ranges-policy: Deny}")).Differences().Order(StringComparer.Ordinal));
}
