using Fabric.Cilium;
using static Fabric.Cli.Tests.Converted;

namespace Fabric.Cli.Tests;

/// <summary>Cilium's LoadBalancer pools, layer 2 announcements, egress gateways and pod pools.</summary>
[Trait("Feature", "cilium")]
public sealed class AddressConversionTests
{
    private const string Block = "blocks: [{start: 192.0.2.8}]", Gateway = "egressGateway: {nodeSelector: {matchLabels: {edge: a}}, egressIP: 192.0.2.100}";

    private static readonly string s_announceAll = Layer2("all", "");

    [Theory]
    [InlineData("blocks: [{cidr: 192.0.2.64/27}, {cidr: '2001:db8::9/124'}]", "192.0.2.64-192.0.2.95,2001:db8::-2001:db8::f")]
    [InlineData("allowFirstLastIPs: 'No', blocks: [{cidr: 192.0.2.65/27}, {cidr: '2001:db8::/124'}]", "192.0.2.64/27,2001:db8::1-2001:db8::e")]
    [InlineData("allowFirstLastIPs: No, blocks: [{cidr: 192.0.2.4/31}, {cidr: 192.0.2.9/32}]", "192.0.2.4-192.0.2.5,192.0.2.9")]
    [InlineData("allowFirstLastIPs: 'No', blocks: [{start: 192.0.2.0, stop: 192.0.2.9}]", "192.0.2.0-192.0.2.9")]
    [InlineData("cidrs: [{cidr: 192.0.2.64/27}]", "192.0.2.64/27")]
    public void A_pool_has_exactly_Ciliums_addresses(string spec, string addresses)
    {
        var output = From(Pool("lan", spec) + s_announceAll);

        Assert.Equal([$"AddressPool lan {{addresses:[{addresses}]}}"], output.Specs());
        Assert.Empty(output.Differences());
    }

    [Fact]
    public void A_pool_gets_the_nodes_and_interfaces_of_the_policies_for_its_Services()
    {
        var output = From(Pool("dmz", $"{Block}, serviceSelector: {{matchLabels: {{zone: dmz, io.kubernetes.service.namespace: shop}}}}")
            + Layer2("dmz-a", "serviceSelector: {matchLabels: {zone: dmz}}, nodeSelector: {matchLabels: {rack: a}}, interfaces: ['^bond0\\.50$']")
            + Layer2("dmz-b", "serviceSelector: {matchLabels: {zone: dmz}}, nodeSelector: {matchLabels: {rack: b}}, interfaces: [bond0.50]")
            + Layer2("lan", "serviceSelector: {matchExpressions: [{key: zone, operator: NotIn, values: [dmz]}]}, interfaces: [eth0]"));

        Assert.Equal(["AddressPool dmz {addresses:[192.0.2.8],namespaces:[shop],serviceSelector:{matchLabels:{zone:dmz}},"
            + "nodeSelector:{matchExpressions:[{key:rack,operator:In,values:[a,b]}]},interfaces:[bond0.50]}"], output.Specs());
        Assert.Empty(output.Differences());
    }

    [Theory]
    [InlineData("serviceSelector: {matchLabels: {lan: 'yes'}}", ",serviceSelector:{matchLabels:{lan:yes}}", "Narrowed l2 spec.serviceSelector")]
    [InlineData("interfaces: ['^enp.*']", "", "ChangedMeaning l2 spec.interfaces")]
    [InlineData("interfaces: [enp]", "", "ChangedMeaning l2 spec.interfaces")]
    [InlineData("interfaces: [eth0, eth1]", ",interfaces:[eth0,eth1]", "Narrowed l2 spec.interfaces")]
    public void An_announcement_that_differs_is_named(string policy, string more, string note)
    {
        var output = From(Pool("lan", Block) + Layer2("l2", policy));

        Assert.Equal([$"AddressPool lan {{addresses:[192.0.2.8]{more}}}"], output.Specs());
        Assert.Equal([note], output.Differences());
    }

    [Fact]
    public void A_pool_that_nothing_announced_is_named() => Assert.Equal(["ChangedMeaning lan"], From(Pool("lan", Block)).Differences());

    [Theory]
    [InlineData("blocks: [{cidr: 192.0.2/24}]", "spec.blocks[0].cidr")]
    [InlineData("blocks: [{start: 192.0.2.9, stop: 192.0.2.1}]", "spec.blocks[0].stop")]
    [InlineData("blocks: [null]", "spec.blocks[0]")]
    [InlineData("blocks: none", "spec.blocks")]
    [InlineData("blocks: [{cidr: 192.0.2.0/24}]", "spec.blocks")]
    [InlineData("blocks: [{start: 198.51.100.1}], serviceSelector: {app: web}", "spec.serviceSelector.app")]
    [InlineData("blocks: [{start: 198.51.100.1}], serviceSelector: {matchExpressions: [{key: a, operator: Is}]}", "spec.serviceSelector.matchExpressions[0]")]
    [InlineData("blocks: [{start: 198.51.100.1}], namespaceSelector: {}", "spec.namespaceSelector")]
    public void An_invalid_overlapping_or_unknown_field_leaves_only_its_pool_out(string spec, string field)
    {
        var output = From(Pool("a", Block) + Pool("b", spec) + s_announceAll);

        Assert.Equal("a", Assert.Single(output.Objects).Name);
        Assert.Equal([$"LeftOut b {field}"], output.Differences());
    }

    [Theory]
    [InlineData("lbipam.cilium.io/ips: 192.0.2.8", "192.0.2.8", null)]
    [InlineData("", "192.0.2.9", "Narrowed web status.loadBalancer")]
    [InlineData("lbipam.cilium.io/ips: '192.0.2.8,192.0.2.9'", "192.0.2.8", "Narrowed web lbipam.cilium.io/ips")]
    [InlineData("metallb.io/loadBalancerIPs: 192.0.2.7", "192.0.2.8", "ChangedMeaning web metallb.io/loadBalancerIPs")]
    public void A_Service_that_would_not_keep_its_addresses_is_named(string annotations, string address, string? note) =>
        Assert.Equal(note, From(Pool("lan", Block) + s_announceAll + $$"""
            kind: Service
            metadata: {name: web, namespace: shop, annotations: { {{annotations}} } }
            spec: {type: LoadBalancer}
            status: {loadBalancer: {ingress: [{ip: {{address}} }]}, conditions: [{type: cilium.io/IPAMRequestSatisfied}]}
            """, isCluster: true).Differences().SingleOrDefault());

    [Fact]
    public void Egress_policies_with_one_address_become_one_EgressAddress()
    {
        var output = From(Egress("a", "shop", $"destinationCIDRs: [0.0.0.0/0], {Gateway}") + Egress("b", "bank", $"destinationCIDRs: [0.0.0.0/0], {Gateway}"));

        Assert.Equal(
        [
            "AddressPool a {addresses:[192.0.2.100],egressSelector:{},nodeSelector:{matchLabels:{edge:a}},autoAssign:false}",
            "EgressAddress a {namespaceSelector:{matchExpressions:[{key:kubernetes.io/metadata.name,operator:In,values:[shop,bank]}]},"
            + "podSelector:{matchLabels:{app:web}},addresses:[192.0.2.100]}",
        ], output.Specs());
        Assert.Equal(["Action a"], output.Differences());
    }

    [Theory]
    [InlineData($"destinationCIDRs: [203.0.113.0/24], {Gateway}", "spec.destinationCIDRs")]
    [InlineData($"destinationCIDRs: ['::/0'], {Gateway}", "spec.destinationCIDRs")]
    [InlineData($"destinationCIDRs: [0.0.0.0/0], excludedCIDRs: [10.0.0.0/8], {Gateway}", "spec.excludedCIDRs")]
    [InlineData("destinationCIDRs: [0.0.0.0/0], egressGateway: {nodeSelector: {}, interface: eth1}", "spec.egressGateway.egressIP")]
    [InlineData("destinationCIDRs: [0.0.0.0/0], egressGateways: [{nodeSelector: {}, egressIP: 192.0.2.1}]", "spec.egressGateways[0].egressIP")]
    public void An_egress_policy_is_left_out_rather_than_translate_more(string spec, string field)
    {
        var output = From(Egress("a", "shop", spec) + "{kind: Node, metadata: {name: node-a}, status: {addresses: [{address: 192.0.2.1}]}}");

        Assert.Empty(output.Objects);
        Assert.Equal([$"LeftOut a {field}"], output.Differences());
    }

    [Fact]
    public void The_default_pod_pool_becomes_the_pod_CIDR_and_others_take_only_their_pods()
    {
        var output = From(Config("ipam: multi-pool, auto-create-cilium-pod-ip-pools: 'default=ipv4-cidrs:10.10.0.0/16,10.11.0.0/16;ipv4-mask-size:27,"
                + "vpn=ipv4-cidrs:10.30.0.0/24;ipv4-mask-size:28'")
            + Source(SourceKinds.PodPool, "data", "ipv6: {cidrs: ['fd00:20::/112'], maskSize: 120}")
            + Source(SourceKinds.PodPool, "web", "ipv4: {cidrs: [10.20.0.0/16], maskSize: 26}, podSelector: {matchLabels: {io.kubernetes.pod.namespace: shop}}")
            + Source("Namespace", "db", "", "annotations: {ipam.cilium.io/ip-pool: data}"));

        Assert.Equal("{options:{pod-cidr-source:fabric,cluster-cidr:10.10.0.0/16,node-prefix-length:27}}", Plain(output.Values));
        Assert.Equal(
        [
            "PodIPPool data {subnets:[{cidr:fd00:20::/112,blockPrefixLength:120}],namespaceSelector:{matchLabels:{kubernetes.io/metadata.name:db}}}",
            "PodIPPool web {subnets:[{cidr:10.20.0.0/16,blockPrefixLength:26}],namespaceSelector:{matchLabels:{kubernetes.io/metadata.name:shop}}}",
            "PodIPPool vpn {subnets:[{cidr:10.30.0.0/24,blockPrefixLength:28}],autoAssign:false}",
        ], output.Specs());
        Assert.Contains(output.Notes, note => note.Remedy?.EndsWith("cidr add 10.11.0.0/16", StringComparison.Ordinal) == true);
    }

    private static string Pool(string name, string spec) => Source(SourceKinds.LoadBalancerPool, name, spec);

    private static string Layer2(string name, string spec) => Source(SourceKinds.L2Policy, name, $"loadBalancerIPs: true, {spec}");

    private static string Egress(string name, string ns, string spec) => Source(SourceKinds.EgressPolicy, name,
        $$"""selectors: [{podSelector: {matchLabels: {app: web, io.kubernetes.pod.namespace: {{ns}} } } }], {{spec}}""");
}
