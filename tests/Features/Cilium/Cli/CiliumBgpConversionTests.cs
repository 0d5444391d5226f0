using Fabric.Cilium;
using static Fabric.Cli.Tests.Converted;

namespace Fabric.Cli.Tests;

[Trait("Feature", "cilium")]
public sealed class CiliumBgpConversionTests
{
    private const string Router = "{name: Top of rack, peerAddress: 192.0.2.254, peerASN: 64512, peerConfigRef: {name: tor}}";

    private const string Services = "{advertisementType: Service, service: {addresses: [LoadBalancerIP]}, selector: {}}";

    private static readonly string s_config = Source(SourceKinds.BgpPeer, "tor", $"families: [{Family("ipv4", "a")}]");

    [Fact]
    public void A_peer_keeps_its_settings_and_its_routes_their_attributes()
    {
        var output = From(Cluster(Router) + Source(SourceKinds.BgpPeer, "tor", "transport: {peerPort: 1179}, timers: {holdTimeSeconds: 9}, ebgpMultihop: 4, "
                + $"authSecretRef: tor-password, gracefulRestart: {{enabled: true, restartTimeSeconds: 15}}, "
                + $"families: [{Family("ipv4", "a")}, {Family("ipv6", "a")}]")
            + Advertisement("a", "{advertisementType: PodCIDR, attributes: {localPreference: 200, "
                + "communities: {standard: ['65001:1', '65538'], wellKnown: [no-export, no-llgr], large: ['1:2:3']}}}, {advertisementType: Service, "
                + "service: {addresses: [ClusterIP]}, selector: {matchExpressions: [{key: somekey, operator: NotIn, values: [never-used-value]}]}}"));

        Assert.Equal(
        [
            "BGPPeer top-of-rack {nodeSelector:{matchLabels:{rack:a}},address:192.0.2.254,port:1179,peerASN:64512,localASN:65001,ebgpMultihop:4,"
            + "holdTimeSeconds:9,families:[IPv4,IPv6],passwordSecret:{name:tor-password},gracefulRestart:{restartTimeSeconds:15}}",
            "BGPAdvertisement a {advertise:[PodCIDR],communities:[65001:1,1:2,no-export,65535:7,1:2:3],localPreference:200}",
            "BGPAdvertisement a-2 {advertise:[ClusterIP]}",
        ], output.Specs());
        Assert.Equal("{options:{bgp:frr},bgp:{passwordSecrets:[tor-password]}}", Plain(output.Values));
        Assert.Equal(["Action main"], output.Differences());
    }

    [Fact]
    public void A_peer_gets_only_the_routes_that_its_configuration_selects()
    {
        var output = From(Cluster($"{Router}, {{name: silent, peerAddress: 192.0.2.253}}") + s_config
            + Advertisement("a", $"{Services}, {{advertisementType: Service, service: {{addresses: [ClusterIP]}}}}")
                + Advertisement("b", "{advertisementType: PodCIDR}"));

        Assert.Equal("BGPAdvertisement a {advertise:[LoadBalancerIP],peerSelector:{matchLabels:{fabric.cni.dev/peer:top-of-rack}}}",
            output.Specs()[2..].Single());
        Assert.Equal(["{name:top-of-rack,labels:{fabric.cni.dev/peer:top-of-rack}}", "{name:silent}"],
            output.Objects.Take(2).Select(o => Plain(o.Json["metadata"]!)));
        Assert.Empty(output.Differences());
    }

    [Fact]
    public void Routes_of_only_one_of_a_peers_families_are_left_out()
    {
        var output = From(Cluster(Router) + Source(SourceKinds.BgpPeer, "tor", $"families: [{Family("ipv4", "a")}, {Family("ipv6", "b")}]")
            + Advertisement("a", Services) + Advertisement("b", $"{Services}, {{advertisementType: PodCIDR}}"));

        Assert.Equal("BGPAdvertisement a {advertise:[LoadBalancerIP]}", output.Specs()[1..].Single());
        Assert.Equal(["LeftOut b"], output.Differences());
    }

    [Theory]
    [InlineData("{name: b, autoDiscovery: {mode: DefaultGateway}}", "autoDiscovery")]
    [InlineData("{name: b, peerAddress: '::1'}", "peerAddress")]
    [InlineData("{name: b, peerAddress: 192.0.2.1, peerASN: '${ASN}', peerConfigRef: {name: gone}}", "peerConfigRef")]
    [InlineData("{name: b, peerAddress: 192.0.2.1, peerASN: -1}", "peerASN")]
    public void A_peer_that_Fabric_cannot_have_is_left_out_alone(string peer, string field)
    {
        var output = From(Cluster($"{Router}, {peer}") + s_config + Advertisement("a", Services));

        Assert.Equal(["top-of-rack", "a"], output.Objects.Select(o => o.Name));
        Assert.Equal([$"LeftOut main spec.bgpInstances[0].peers[1].{field}"], output.Differences());
    }

    [Fact]
    public void Nothing_is_advertised_if_Ciliums_BGP_is_off() =>
        Assert.Empty(From(Config("ipam: kubernetes") + Cluster(Router) + s_config + Advertisement("a", Services), isCluster: true).Objects);

    [Fact]
    public void A_peering_policy_becomes_the_same_objects()
    {
        var output = From(Source(SourceKinds.LoadBalancerPool, "private", "blocks: [{start: 192.0.2.8}]", "labels: {scope: private}")
            + Source(SourceKinds.PodPool, "data", "ipv4: {cidrs: [10.20.0.0/16], maskSize: 26}")
            + Source(SourceKinds.BgpPeeringPolicy, "old", """
                virtualRouters: [{localASN: 65001, exportPodCIDR: true, serviceSelector: {matchLabels: {bgp: 'on'}},
                  podIPPoolSelector: {matchLabels: {io.cilium.podippool.name: data}},
                  neighbors: [{peerAddress: 192.0.2.254/32, peerASN: 64512, eBGPMultihopTTL: 1, holdTimeSeconds: 90, advertisedPathAttributes: [
                    {selectorType: CiliumLoadBalancerIPPool, selector: {matchLabels: {scope: private}}, communities: {wellKnown: [no-export]}}]}]}]
                """));

        Assert.Equal(
        [
            "BGPPeer old {address:192.0.2.254,peerASN:64512,localASN:65001,families:[IPv4,IPv6]}", "BGPAdvertisement old {advertise:[PodCIDR]}",
            "BGPAdvertisement old-2 {advertise:[PodIPPool],podIPPools:[data]}",
            "BGPAdvertisement old-3 {advertise:[LoadBalancerIP],serviceSelector:{matchLabels:{bgp:on}}}",
            "BGPAdvertisement old-4 {advertise:[LoadBalancerIP],serviceSelector:{matchLabels:{bgp:on}},addressPools:[private],communities:[no-export]}",
        ], output.Specs().Where(spec => spec.StartsWith("BGP", StringComparison.Ordinal)));
    }

    private static string Cluster(string peers) => Source(SourceKinds.BgpCluster, "main",
        $$"""nodeSelector: {matchLabels: {rack: a} }, bgpInstances: [{name: one, localASN: 65001, peers: [{{peers}}]}]""");

    private static string Family(string afi, string label) => $$"""{afi: {{afi}}, safi: unicast, advertisements: {matchLabels: {set: {{label}} } } }""";

    private static string Advertisement(string name, string entries) =>
        Source(SourceKinds.BgpAdvertisement, name, $"advertisements: [{entries}]", $"labels: {{set: {name}}}");
}
