using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>Services that come from another load balancer, and Services that share an address: none breaks another one.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressTakeoverTests
{
    private const string Key = ", annotations: {fabric.cni.dev/sharing-key: home}", Local = ", externalTrafficPolicy: Local";

    [Fact]
    public void Running_Services_keep_their_addresses_while_pending_ones_get_others() => Play(async (world, api) =>
    {
        // More than one round takes, and the pending ones come first by name.
        api.Service("a-pending");
        api.Service("a-rival", ", loadBalancerIP: 192.0.2.2");
        for (var i = 1; i <= 120; i++)
        {
            api.Service($"s{i}");
            api.Show($"s{i}", $$"""[{"ip": "192.0.2.{{121 - i}}"}]""");
        }
        api.Pool("lan", "192.0.2.0/24");
        await world.Until(() => api.Shown("a-pending") == "192.0.2.121" && api.Events().Any());
        Assert.All(Enumerable.Range(1, 120), i => Assert.Equal($"192.0.2.{121 - i}", api.Shown($"s{i}")));
        Assert.Equal(["FabricAddressPending a-rival: 192.0.2.2 is in use by Service default/s119"], api.Events());
    });

    [Fact]
    public void A_pool_without_automatic_assignment_serves_only_those_who_request_it_or_have_its_address() => Play(async (world, api) =>
    {
        api.Service("any");
        api.Service("by-address", ", loadBalancerIP: 192.0.2.5");
        api.Service("by-pool", metadata: ", annotations: {metallb.io/address-pool: a-scarce}");
        api.Service("running");
        api.Show("running", """[{"ip": "192.0.2.6"}]""");
        api.Pool("a-scarce", "192.0.2.0/29", ", autoAssign: false");
        api.Pool("b-plenty", "198.51.100.0/24");
        await world.Until(() =>
            api.Shown("any").Length > 0 && api.Says("a-scarce").Length > 0 && api.Shown("by-pool").Length > 0 && api.Shown("by-address").Length > 0);
        Assert.Equal(["198.51.100.1", "192.0.2.5", "192.0.2.1", "192.0.2.6"], ((string[])["any", "by-address", "by-pool", "running"]).Select(api.Shown));
    });

    [Fact]
    public void An_address_that_another_load_balancer_still_serves_is_not_assigned() => Play(async (world, api) =>
    {
        api.Service("theirs", ", loadBalancerClass: example.com/other");
        api.Show("theirs", """[{"ip": "192.0.2.1"}]""");
        api.Service("any");
        api.Service("rival", ", loadBalancerIP: 192.0.2.1");
        api.Pool("lan", "192.0.2.0/29");
        await world.Until(() => api.Events().Any());
        Assert.Equal(("192.0.2.2", ""), (api.Shown("any"), api.Shown("rival")));
        Assert.Equal(["FabricAddressPending rival: 192.0.2.1 is in use by Service default/theirs"], api.Events());
    });

    [Theory]
    [InlineData("metallb.io/loadBalancerIPs: '192.0.2.5, 2001:db8::5'", "192.0.2.5,2001:db8::5")]
    [InlineData("metallb.universe.tf/loadBalancerIPs: 192.0.2.5", "192.0.2.5,2001:db8::1")]
    [InlineData("kube-vip.io/loadbalancerIPs: 192.0.2.5", "192.0.2.5,2001:db8::1")]
    [InlineData("kube-vip.io/loadbalancerIPs: 0.0.0.0", "192.0.2.1,2001:db8::1")]
    [InlineData("metallb.io/loadBalancerIPs: 192.0.2.5, fabric.cni.dev/addresses: 192.0.2.6", "192.0.2.6,2001:db8::1")]
    [InlineData("lbipam.cilium.io/ips: '2001:db8::5,192.0.2.5'", "192.0.2.5,2001:db8::5")]
    [InlineData("io.cilium/lb-ipam-ips: 192.0.2.5", "192.0.2.5")]
    [InlineData("metallb.io/address-pool: second", "198.51.100.1,2001:db8:2::1")]
    [InlineData("metallb.universe.tf/address-pool: second", "198.51.100.1,2001:db8:2::1")]
    public void Annotations_of_other_load_balancers_request_an_address_or_a_pool(string annotations, string shown) => Play(async (world, api) =>
    {
        api.Pool("first", "192.0.2.0/29, '2001:db8::/125'");
        api.Pool("second", "198.51.100.0/29, '2001:db8:2::/125'");
        api.Service("web", metadata: $", annotations: {{{annotations}}}", clusterIps: "10.96.0.7, 'fd00::7'");
        await world.Until(() => api.Shown("web") != "");
        Assert.Equal(shown, api.Shown("web"));
    });

    [Theory]
    [InlineData("metallb.io/allow-shared-ip: dns")]
    [InlineData("metallb.universe.tf/allow-shared-ip: dns, metallb.universe.tf/address-pool: former")]
    [InlineData("kube-vip.io/loadbalancerIPs: 192.0.2.5")]
    [InlineData("metallb.io/allow-shared-ip: dns, metallb.io/loadBalancerIPs: 192.0.2.5")]
    [InlineData("lbipam.cilium.io/sharing-key: dns")]
    [InlineData("io.cilium/lb-ipam-sharing-key: dns, io.cilium/lb-ipam-ips: 192.0.2.5")]
    public void A_shared_address_stays_shared_at_the_takeover(string annotations) => Play(async (world, api) =>
    {
        foreach (var protocol in (string[])["tcp", "udp"])
        {
            api.Service(protocol, metadata: $", annotations: {{{annotations}}}", ports: $"{{port: 53, protocol: {protocol.ToUpperInvariant()}}}");
            api.Show(protocol, """[{"ip": "192.0.2.5"}]""");
        }
        api.Pool("lan", "192.0.2.0/29");
        await world.Until(async () => (await world.AddressesAsync()).Allocations.GetValueOrDefault(IpAddress.Parse("192.0.2.5"), []).Length == 2);
        Assert.Equal(("192.0.2.5", "192.0.2.5"), (api.Shown("tcp"), api.Shown("udp")));
    });

    [Theory]
    [InlineData("io.cilium/l2-announcer", false)]
    [InlineData("io.cilium/bgp-control-plane", true)]
    public void A_Service_of_Ciliums_class_keeps_its_addresses_in_any_order_of_the_pools(string name, bool isV6First) => Play(async (world, api) =>
    {
        (string Name, string Addresses)[] pools = [("v4", "192.0.2.0-192.0.2.7"), ("v6", "'2001:db8::/125'")];
        api.Service("web", $", loadBalancerClass: {name}", clusterIps: "10.96.0.7, 'fd00::7'");
        api.Show("web", """[{"ip": "192.0.2.0"}, {"ip": "2001:db8::1"}]""");
        api.Service("a-new", clusterIps: "10.96.0.8, 'fd00::8'");
        foreach (var (pool, addresses) in isV6First ? pools.Reverse() : pools)
        {
            api.Pool(pool, addresses);
            await world.Until(() => api.Says(pool) != "nothing");
        }
        await world.Until(async () => (await world.AddressesAsync()).Allocations.Count == 4 && api.Shown("a-new") == "192.0.2.1,2001:db8::2");
        Assert.Equal("192.0.2.0,2001:db8::1", api.Shown("web"));
    });

    [Theory]
    [InlineData("'2001:db8::5'", ", loadBalancerIP: 192.0.2.5", "10.96.0.7, 'fd00::7'", "192.0.2.5,2001:db8::5")]
    [InlineData("192.0.2.5", ", loadBalancerIP: 192.0.2.5", "10.96.0.7", "192.0.2.5")]
    [InlineData("'2001:db8::5,192.0.2.5'", "", "10.96.0.7", "192.0.2.5")]
    public void Ciliums_annotation_adds_to_loadBalancerIP_and_may_name_a_family_that_the_Service_lacks(
        string ips, string spec, string clusterIps, string shown) =>
        Play(async (world, api) =>
        {
            api.Pool("lan", "192.0.2.0/29, '2001:db8::/125'");
            api.Service("web", spec, $", annotations: {{lbipam.cilium.io/ips: {ips}}}", clusterIps: clusterIps);
            await world.Until(() => api.Shown("web") != "");
            Assert.Equal(shown, api.Shown("web"));
        });

    [Theory]
    [InlineData("", "", 2)]
    [InlineData("kube-system", "", 2)]
    [InlineData("", "*", 2)]
    [InlineData("shop,kube-system", "default", 1)]
    [InlineData("*", "*", 1)]
    public void Ciliums_sharing_key_crosses_namespaces_only_if_both_Services_permit_it(string first, string second, int addresses) => Play(async (world, api) =>
    {
        api.Pool("lan", "192.0.2.0/29");
        api.Service("dns", metadata: CiliumKey(first), ports: "{port: 53}");
        await world.Until(() => api.Shown("dns") == "192.0.2.1");
        api.Service("a-web", metadata: $"{CiliumKey(second)}, namespace: kube-system");
        await world.Until(async () => (await world.AddressesAsync()).Allocations.Values.Sum(uses => uses.Length) == 2);
        Assert.Equal(addresses, (await world.AddressesAsync()).Allocations.Count);

        api.Service("dns", metadata: CiliumKey("shop"), ports: "{port: 53}");
        await world.Until(async () => (await world.AddressesAsync()).Allocations.Count == 2);
        Assert.Equal("192.0.2.1", api.Shown("dns"));

        static string CiliumKey(string namespaces) =>
            $", annotations: {{lbipam.cilium.io/sharing-key: home, lbipam.cilium.io/sharing-cross-namespace: '{namespaces}'}}";
    });

    [Fact]
    public void A_pool_selects_a_Service_by_its_real_name() => Play(async (world, api) =>
    {
        api.Pool("a-reserved", "192.0.2.0/29", ", serviceSelector: {matchLabels: {io.kubernetes.service.name: web}}");
        api.Pool("b-other", "198.51.100.0/29");
        api.Service("impostor", metadata: ", labels: {io.kubernetes.service.name: web}");
        api.Service("web");
        await world.Until(() => api.Shown("web") != "" && api.Shown("impostor") != "");
        Assert.Equal(("192.0.2.1", "198.51.100.1"), (api.Shown("web"), api.Shown("impostor")));
    });

    [Fact]
    public void A_faulty_annotation_is_reported_and_costs_a_running_Service_nothing() => Play(async (world, api) =>
    {
        api.Service("web", metadata: ", annotations: {metallb.io/loadBalancerIPs: 192.0.2}");
        api.Show("web", """[{"ip": "192.0.2.5"}]""");
        api.Service("lost", metadata: ", annotations: {metallb.io/address-pool: former}");
        api.Pool("lan", "192.0.2.0/29");
        await world.Until(() => api.Events().Count() == 2);
        Assert.Equal(("192.0.2.5", ""), (api.Shown("web"), api.Shown("lost")));
        Assert.Equal(
        [
            "FabricAddressPending lost: no address pool matches it (there are lan); its annotation address-pool requests the pool former",
            "FabricAddressPending web: the annotation metallb.io/loadBalancerIPs must be an address, or one of each family, not '192.0.2'",
        ], api.Events().Order(StringComparer.Ordinal));
    });

    [Theory]
    [InlineData(Local + ", selector: {app: dns}", Local + ", selector: {app: dns}", "", 1)]
    [InlineData(", selector: {app: dns}", ", selector: {app: web}", ", namespace: kube-system", 1)]
    [InlineData(Local + ", selector: {app: dns}", Local + ", selector: {app: web}", "", 2)]
    [InlineData(Local + ", selector: {app: dns}", Local + ", selector: {app: dns}", ", namespace: kube-system", 2)]
    [InlineData(Local + ", selector: {app: dns}", ", selector: {app: web}", "", 2)]
    [InlineData(", selector: {app: dns}", Local + ", selector: {app: web}", "", 2)]
    [InlineData(Local, Local, "", 2)]
    public void Local_Services_share_only_with_those_of_the_same_pods(string first, string second, string ns, int addresses) => Play(async (world, api) =>
    {
        api.Pool("lan", "192.0.2.0/29");
        api.Service("dns", first, Key, ports: "{port: 53}");
        await world.Until(() => api.Shown("dns") == "192.0.2.1");
        api.Service("a-web", second, Key + ns);
        await world.Until(async () => (await world.AddressesAsync()).Allocations.Values.Sum(uses => uses.Length) == 2);
        Assert.Equal((addresses, "192.0.2.1"), ((await world.AddressesAsync()).Allocations.Count, api.Shown("dns")));
    });

    [Fact]
    public void The_Service_that_changes_to_the_policy_Local_leaves_the_shared_address() => Play(async (world, api) =>
    {
        api.Pool("lan", "192.0.2.0/29");
        api.Service("dns", ", selector: {app: dns}", Key, ports: "{port: 53}");
        api.Service("web", ", selector: {app: web}", Key);
        await world.Until(() => api.Shown("dns") == "192.0.2.1" && api.Shown("web") == "192.0.2.1");
        api.Service("dns", Local + ", selector: {app: dns}", Key, ports: "{port: 53}");
        await world.Until(() => api.Shown("dns") == "192.0.2.2");
        Assert.Equal("192.0.2.1", api.Shown("web"));
        Assert.DoesNotContain(await world.EventsAsync(AddressAssignments.Id("test")), e => e.Event is AssignmentEvent.AddressesAssigned placed
            && placed.Addresses.Any(a => a.Node is null && a.Address == IpAddress.Parse("192.0.2.1")));
    });

    private static void Play(Func<NetworkWorld, AddressApi, Task> act) => SimulatedLoop.Run(async time =>
    {
        var api = new AddressApi(time);
        var world = new NetworkWorld(time)
        {
            FollowAddresses = (w, _) =>
                new KubernetesAddressObjects(api.Client, new ServiceWatches(api.Client, time, new CallbackLogger(w.Troubles.Add)),
                    [], new NodeName("node-0000"), new WorkQueues(time), new CallbackLogger(w.Troubles.Add)),
        };
        for (var number = 0; number < 2; number++)
            world.Start(number);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == 2));
        await act(world, api);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));
}
