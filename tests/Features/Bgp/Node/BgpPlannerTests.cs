using Fabric.Bgp.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Node.Tests.Bgp;

[Trait("Feature", "bgp")]
public sealed class BgpPlannerTests
{
    private const string Tor = "address: 10.90.0.254, peerASN: 64512, localASN: 65001";

    private readonly BgpWorld _world = new BgpWorld().Peer("tor", Tor);

    [Fact]
    public void Nothing_is_advertised_without_an_advertisement() => Assert.Empty(_world.Service(1).Routes());

    [Fact]
    public void A_peer_gets_the_routes_of_its_families() => Assert.Equal(
        ["10.244.1.0/24 to tor", "10.244.1.0/24 to link", "fd00:244:0:1::/64 to link"],
        _world.Peer("link", "interface: eth1, localASN: 65001").Advertise("pods", "advertise: [PodCIDR]").Routes());

    [Theory]
    [InlineData("address: 10.90.0.254", "10.90.0.1")]
    [InlineData("address: 'fd00:90::fe'", "fd00:90::1")]
    [InlineData("address: 10.99.0.1, ebgpMultihop: 3", "10.90.0.1")]
    [InlineData("address: 10.91.0.254", null)]
    [InlineData("interface: eth1", null)]
    public void A_session_starts_at_the_underlay_address_unless_the_router_is_in_another_subnet_of_the_node(string peer, string? source) =>
        Assert.Equal(source, _world.Peer("tor", $"{peer}, localASN: 65001").Plan().Neighbors.Single().Source?.ToString());

    [Theory]
    [InlineData("Cluster", "node-b", null)]
    [InlineData("Local", "node-a", null)]
    [InlineData("Local", "node-b", "Service shop/s1 has no ready endpoint on this node")]
    [InlineData("Cluster", null, "Service shop/s1 has no ready endpoint")]
    public void A_LoadBalancer_IP_needs_an_endpoint_that_this_node_may_use(string policy, string? endpointAt, string? reason)
    {
        var plan = _world.Advertise("public", "advertise: [LoadBalancerIP]").Service(1, endpointAt, policy).Plan();

        Assert.Equal(reason is null ? 1 : 0, plan.Routes.Count);
        Assert.Equal(reason, plan.WithheldRoutes.GetValueOrDefault(Cidr.Parse("192.0.2.1/32")));
    }

    [Fact]
    public void Of_Ciliums_classes_only_that_for_BGP_is_advertised() => Assert.Equal(["192.0.2.1/32 to tor"],
        _world.Advertise("public", "advertise: [LoadBalancerIP]").Service(1, loadBalancerClass: CiliumServices.BgpClass)
            .Service(2, loadBalancerClass: CiliumServices.Layer2Class).Routes());

    [Fact]
    public void An_advertisement_selects_Services_by_namespace_and_name() => Assert.Equal(["192.0.2.2/32 to tor"], _world.Service(1).Service(2)
        .Advertise("one", "advertise: [LoadBalancerIP], serviceSelector: {matchLabels: {io.kubernetes.service.namespace: shop, io.kubernetes.service.name: s2}}")
        .Routes());

    [Fact]
    public void A_node_in_trouble_keeps_only_its_pod_CIDRs()
    {
        _world.Advertise("all", "advertise: [PodCIDR, LoadBalancerIP, ClusterIP]").Service(1).Trouble = "this node is drained";

        Assert.Equal(["10.244.1.0/24 to tor"], _world.Routes());
    }

    [Fact]
    public void A_cordoned_node_is_the_last_resort_unless_traffic_follows_the_pods()
    {
        _world.Node = _world.Node with { Spec = new NodeSpec([], [new Taint("node.kubernetes.io/unschedulable", null, "NoSchedule")]) };

        Assert.Equal(["192.0.2.1/32 to tor communities 65535:0, prepend 65001 65001 65001", "192.0.2.2/32 to tor"],
            _world.Advertise("public", "advertise: [LoadBalancerIP]").Service(1).Service(2, "node-a", "Local").Routes());
    }

    [Fact]
    public void Advertisements_select_peers_and_Services_and_their_attributes_add_up() => Assert.Equal(
        [
            "192.0.2.1/32 to tor communities 65535:65281", "192.0.2.1/32 to reflector communities 1:2:3 65535:65281, local preference 200",
            "192.0.2.2/32 to tor communities 65535:65281", "192.0.2.2/32 to reflector communities 65535:65281",
        ],
        _world.Peer("reflector", "address: 10.90.0.253, peerASN: 65001, localASN: 65001", "role: reflector")
            .Advertise("all", "advertise: [LoadBalancerIP], communities: [no-export]")
            .Advertise("gold", "advertise: [LoadBalancerIP], communities: ['1:2:3'], localPreference: 200, asPathPrepend: 2, "
                + "peerSelector: {matchLabels: {role: reflector}}, serviceSelector: {matchLabels: {tier: gold}}")
            .Advertise("elsewhere", "advertise: [ClusterIP], nodeSelector: {matchLabels: {rack: b}}")
            .Service(1, metadata: "labels: {tier: gold}").Service(2).Routes());

    [Theory]
    [InlineData("address: 10.90.0.253, localASN: 65002", "spec.localASN is 65002, but tor has given this node AS 65001")]
    [InlineData(Tor, "tor has the neighbor 10.90.0.254 too")]
    public void Of_two_peers_that_conflict_the_older_one_counts(string spec, string fault)
    {
        var plan = _world.Peer("late", spec).Plan();

        Assert.Equal("tor", Assert.Single(plan.Neighbors).Name);
        Assert.StartsWith($"BGPPeer late is ignored: {fault}", Assert.Single(plan.Faults), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("peers", "- remoteip: 10.0.0.1\n  remoteasn: 65000\n  password: U2VjcmV0\n  port: 1790", "node.asn", "65007")]
    [InlineData("peer.ips", "10.0.0.1", "peer.asns", "65000", "peer.passwords", "U2VjcmV0", "peer.ports", "1790", "node.asn", "65007")]
    public void The_annotations_of_kube_router_need_no_objects(params string[] pairs)
    {
        var world = new BgpWorld()
            .Annotate([.. pairs.Chunk(2).Select(pair => (pair[0], pair[1])), ("node.bgp.communities", "100"), ("path-prepend.as", "65007"), ("path-prepend.repeat-n", "2")])
            .Service(1, metadata: "annotations: {kube-router.io/service.advertise.clusterip: 'true'}").Service(2);

        var neighbor = Assert.Single(world.Plan().Neighbors);
        Assert.Equal(("10.0.0.1", 65_000u, 65_007u, 1790u, "Secret"), (neighbor.Key, neighbor.PeerAsn!.Value, neighbor.LocalAsn, neighbor.Port, neighbor.Password?.Secret));
        Assert.Equal(((string[])["10.96.0.1/32", "10.244.1.0/24"]).Select(prefix => $"{prefix} to kube-router/10.0.0.1 communities 0:100, prepend 65007 65007"), world.Routes());
    }

    [Theory]
    [InlineData("peers", "[[[[[[1]]]]]]", "kube-router.io/peers must be a flat YAML list")]
    [InlineData("peers", "- {password: hunter2", "kube-router.io/peers is not valid YAML")]
    [InlineData("peers", "- {remoteip: router}", "kube-router.io/peers[0].remoteip must be an IP address")]
    [InlineData("node.asn", "AS1", "kube-router.io/node.asn must be a number")]
    public void An_invalid_annotation_costs_only_itself(string name, string value, string fault)
    {
        var plan = _world.Annotate((name, value)).Plan();

        Assert.Equal("tor", Assert.Single(plan.Neighbors).Name);
        Assert.Contains(fault, Assert.Single(plan.Faults), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", plan.Faults[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Each_Service_on_a_shared_address_reaches_its_own_peers()
    {
        _world.Peer("outer", "address: 10.90.0.253, localASN: 65001", "side: b").Peer("tor", Tor, "side: a");
        foreach (var (number, side) in new[] { (1, "a"), (2, "b") })
        {
            var selector = $"{{matchLabels: {{side: {side}}}}}";
            _world.Advertise(side, $"advertise: [LoadBalancerIP], peerSelector: {selector}, serviceSelector: {selector}")
                .Service(number, metadata: $"labels: {{side: {side}}}", address: 9);
        }

        Assert.Equal(["192.0.2.9/32 to outer", "192.0.2.9/32 to tor"], _world.Routes().Order());
        Assert.Equal(["192.0.2.9/32 to tor"], _world.Service(2, endpointAt: null, metadata: "labels: {side: b}", address: 9).Routes());
    }

    [Theory]
    [InlineData("new", "192.0.2.0-192.0.2.255", "new", true)]
    [InlineData("new", "192.0.2.0-192.0.2.255", "old", false)]
    [InlineData("old", "198.51.100.0-198.51.100.255", "old", true)]
    public void An_address_belongs_to_the_pool_that_has_it_now_and_is_reported_if_nothing_selects_it(string pool, string range, string selected, bool isSent)
    {
        var (address, initial) = (IpAddress.Parse("192.0.2.1"), new ClusterAddresses().Initial);
        _world.Pools = initial with
        {
            Pools = initial.Pools.Add(pool, [AddressRange.Parse(range)]),
            Allocations = initial.Allocations.Add(address,
                [new ClusterAddresses.VirtualIpAllocation("old", new AddressOwner("Service", "shop", "s1", "uid"), default, null)]),
        };

        _world.Service(1).Advertise("public", $"advertise: [LoadBalancerIP], addressPools: [{selected}]");

        Assert.Equal(isSent ? ["192.0.2.1/32 to tor"] : [], _world.Routes());
        Assert.Equal(isSent ? [] : [address], _world.Plan().Unadvertised.AsEnumerable());
    }

    [Theory]
    [InlineData("address: 10.90.0.254, families: [IPv4, IPv6]", "fd00:90::1")]
    [InlineData("address: 10.91.0.254, families: [IPv6]", "fd00:91::1")]
    [InlineData("interface: eth1", "fd00:91::1")]
    [InlineData("interface: eth2", null)]
    [InlineData("address: 10.90.0.254", null)]
    public void No_virtual_IP_is_an_IPv6_next_hop(string peer, string? nextHop)
    {
        _world.HostAddresses =
        [
            On("eth0", "fd00:90::80", isVirtual: true), On("eth0", "fd00:90::77"), On("eth0", "fd00:90::1"), On("eth0", "10.90.0.1"),
            On("eth1", "fd00:91::80", isVirtual: true), On("eth1", "fd00:91::1"), On("eth1", "10.91.0.1"),
        ];

        var file = new FrrConfiguration(_world.Peer("tor", $"{peer}, localASN: 65001").Advertise("pods", "advertise: [PodCIDR]").Plan(), []).BgpdFile();

        Assert.Equal(nextHop,
            file.Split('\n').Where(line => line.StartsWith("set ipv6 next-hop", StringComparison.Ordinal)).Distinct().SingleOrDefault()?.Split(' ')[^1]);

        static HostAddress On(string device, string address, bool isVirtual = false) =>
            new(device, IpAddress.Parse(address), new Cidr(IpAddress.Parse(address), 24), isVirtual);
    }
}
