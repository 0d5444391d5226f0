using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>Which Services get addresses of which pools, on an API with the API server's own rules.</summary>
[Trait("Feature", "load-balancer")]
[Trait("Feature", "services")]
public sealed class ServiceAddressTests
{
    private static readonly TimeSpan While = TimeSpan.FromMinutes(1);

    [Fact]
    public void A_Service_gets_an_address_of_each_family_and_gives_them_back_with_its_end() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29, '2001:db8::10 - 2001:db8::1f'");
        api.Service("web", clusterIps: "'fd00::7', 10.96.0.7");
        await world.Until(() => api.Shown("web") == "2001:db8::10,192.0.2.1");
        Assert.Equal("2 used 20 free True Serves: it assigns addresses", api.Says("public"));
        var events = await world.EventsAsync(ClusterAddresses.Id("test"));
        Assert.Equal(["address-pool-set/1 AddressPool public", "address-given/1 Service default/web", "address-given/1 Service default/web"],
            events.Select(e => $"{e.Manifest} {e.ObjectRef}"));
        api.DeleteService("web");
        await world.Until(() => api.Says("public").StartsWith("0 used 20 free", StringComparison.Ordinal));
        await Task.Delay(TimeSpan.FromMinutes(11), world.Time);
        Assert.StartsWith("0 used 22 free", api.Says("public"), StringComparison.Ordinal);
        Assert.Empty(world.Troubles);
        Assert.Empty(api.Events());
    });

    [Fact]
    public void Before_there_is_a_pool_a_Service_gets_only_an_Event() => Play(async (world, api) =>
    {
        api.Service("web");
        await Task.Delay(While, world.Time);
        Assert.Equal(
            ["FabricAddressPending web: no load balancer has given it an address, and no AddressPool is in effect: create one if Fabric is to serve it"],
            api.Events());
        Assert.Single(api.Writes);
        Assert.Empty(await world.EventsAsync(ClusterAddresses.Id("test")));
        api.InstallPools();
        api.Pool("public", "192.0.2.7");
        await world.Until(() => api.Shown("web") == "192.0.2.7");
        Assert.Empty(world.Troubles);
    }, hasPools: false);

    [Theory]
    [InlineData(", finalizers: [service.kubernetes.io/load-balancer-cleanup]", null)]
    [InlineData("", "slow")]
    [InlineData("", "other")]
    public void Without_a_pool_a_Service_gets_no_Event_where_another_load_balancer_is_at_work(string metadata, string? served) => Play(async (world, api) =>
    {
        api.Service("slow", metadata: metadata);
        await Task.Delay(TimeSpan.FromSeconds(20), world.Time);
        if (served is not null)
        {
            api.Service(served);
            api.Show(served, """[{"ip": "203.0.113.5"}]""");
        }

        await Task.Delay(While, world.Time);

        Assert.Empty(api.Writes);
    });

    [Fact]
    public void What_another_load_balancer_serves_is_left_alone() => Play(async (world, api) =>
    {
        api.Service("theirs");
        api.Show("theirs", """[{"ip": "203.0.113.5"}]""");
        api.Service("clouds");
        api.Show("clouds", """[{"hostname": "a.example.com"}]""");
        api.Service("classed", ", loadBalancerClass: example.com/other");
        api.Service("plain", type: "ClusterIP");
        api.Pool("public", "192.0.2.7");
        api.Service("web", ", loadBalancerClass: fabric.cni.dev/load-balancer");
        await world.Until(() => api.Shown("web") == "192.0.2.7");
        await Task.Delay(While, world.Time);
        Assert.Equal(("203.0.113.5", "a.example.com", "", ""), (api.Shown("theirs"), api.Shown("clouds"), api.Shown("classed"), api.Shown("plain")));
        Assert.Empty(api.Events());
        // The same happens to a Service that Fabric had first.
        api.Pool("more", "192.0.2.9");
        api.Service("late");
        await world.Until(() => api.Shown("late") == "192.0.2.9");
        api.Show("late", """[{"ip": "203.0.113.6"}]""");
        await world.Until(() => api.Says("more").StartsWith("0 used", StringComparison.Ordinal));
        Assert.Equal("203.0.113.6", api.Shown("late"));
    });

    [Fact]
    public void A_Service_keeps_the_address_that_its_clients_know_from_the_load_balancer_before() => Play(async (world, api) =>
    {
        api.Service("web");
        api.Show("web", """[{"ip": "192.0.2.77"}]""");
        api.Pool("public", "192.0.2.0/24");
        await world.Until(() => api.Says("public").StartsWith("1 used", StringComparison.Ordinal));
        Assert.Equal("192.0.2.77", api.Shown("web"));
        Assert.True((await world.AddressesAsync()).Allocations.ContainsKey(IpAddress.Parse("192.0.2.77")));
    });

    [Fact]
    public void A_restored_status_replaces_a_new_address_or_an_Event_names_the_old_one() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29, '2001:db8::/125'");
        api.Service("web", clusterIps: "10.96.0.7, 'fd00::7'");
        await world.Until(() => api.Shown("web") == "192.0.2.1,2001:db8::1");
        api.Service("rival");
        await world.Until(() => api.Shown("rival") == "192.0.2.2");

        api.Show("web", """[{"ip": "192.0.2.5"}, {"ip": "2001:db8::5"}]""");
        await Task.Delay(While, world.Time);
        api.Show("rival", """[{"ip": "192.0.2.5"}]""");
        await Task.Delay(While, world.Time);

        Assert.Equal(("192.0.2.5,2001:db8::5", "192.0.2.2"), (api.Shown("web"), api.Shown("rival")));
        Assert.Equal("192.0.2.2 192.0.2.5 2001:db8::5", string.Join(' ', (await world.AddressesAsync()).Allocations.Keys));
        Assert.Equal(["FabricAddressChanged rival: its previous address 192.0.2.5 is in use by Service default/web, so it has 192.0.2.2 now"], api.Events());
    });

    [Fact]
    public void Services_that_Velero_restores_wait_for_their_status_and_take_none_of_each_others_addresses() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        foreach (var name in (string[])["a", "b", "without-status"])
            api.Service(name, metadata: ", labels: {velero.io/restore-name: monday}");
        await Task.Delay(TimeSpan.FromSeconds(2), world.Time);
        Assert.Equal(("", ""), (api.Shown("a"), api.Shown("b")));

        api.Show("a", """[{"ip": "192.0.2.2"}]""");
        api.Show("b", """[{"ip": "192.0.2.1"}]""");

        await world.Until(() => api.Shown("without-status") == "192.0.2.3");
        Assert.Equal(("192.0.2.2", "192.0.2.1"), (api.Shown("a"), api.Shown("b")));
        Assert.Empty(api.Events());
    });

    [Fact]
    public void A_Service_of_Fabrics_class_that_is_restored_before_its_pool_keeps_its_address() => Play(async (world, api) =>
    {
        api.Service("web", ", loadBalancerClass: fabric.cni.dev/load-balancer");
        api.Show("web", """[{"ip": "192.0.2.5"}]""");
        await world.Until(() => api.Events().Any());

        api.Pool("public", "192.0.2.0/29");

        await world.Until(() => api.Says("public").StartsWith("1 used", StringComparison.Ordinal));
        Assert.Equal("192.0.2.5", api.Shown("web"));
    });

    [Fact]
    public void A_Service_that_is_no_load_balancer_any_more_loses_the_address_from_its_status_first() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.7");
        api.Service("web");
        await world.Until(() => api.Shown("web") == "192.0.2.7");
        api.IsReachable = false;
        api.Service("web", type: "ClusterIP");
        await Task.Delay(While, world.Time);
        Assert.Single((await world.AddressesAsync()).Allocations);
        api.IsReachable = true;
        await world.Until(() => api.Says("public").StartsWith("0 used", StringComparison.Ordinal));
        Assert.Equal("", api.Shown("web"));
        Assert.Empty((await world.AddressesAsync()).Allocations);
    });

    [Fact]
    public void Pools_are_chosen_by_namespace_and_labels_and_the_highest_priority_gives_first() => Play(async (world, api) =>
    {
        api.Pool("anybody", "192.0.2.1-192.0.2.9");
        api.Pool("first", "192.0.2.11", ", priority: 5");
        api.Pool("gold", "192.0.2.21", ", priority: 9, serviceSelector: {matchLabels: {tier: gold}}");
        api.Pool("others", "192.0.2.31", ", priority: 99, namespaces: [kube-system]");
        await world.Until(() => api.Says("others") != "nothing");
        api.Service("a-gold", metadata: ", labels: {tier: gold}");
        await world.Until(() => api.Shown("a-gold") == "192.0.2.21");
        api.Service("b");
        await world.Until(() => api.Shown("b") == "192.0.2.11");
        api.Service("c");
        await world.Until(() => api.Shown("c") == "192.0.2.1");
        Assert.Equal("1 used 0 free False Exhausted: all its addresses are in use: add some", api.Says("gold"));
    });

    [Theory]
    [InlineData("192.0.2.9-192.0.2.1", "Invalid: spec.addresses[0] is written backwards: write 192.0.2.1-192.0.2.9")]
    [InlineData("192.0.2.1-2001:db8::1", "Invalid: spec.addresses[0] must have two addresses of one family, not '192.0.2.1-2001:db8::1'")]
    [InlineData("192.0.2.7/24", "Invalid: spec.addresses[0] must be ADDRESS/PREFIX with the host bits zero, FIRST-LAST or an address, not '192.0.2.7/24'")]
    [InlineData("192.0.2.1-192.0.2.9', '192.0.2.8/30", "Invalid: spec.addresses[1] '192.0.2.8/30' overlaps '192.0.2.1-192.0.2.9': write each address once")]
    [InlineData("127.0.0.0/24", "Invalid: spec.addresses[0] '127.0.0.0/24' has loopback addresses, which are not routable: remove them")]
    [InlineData("10.244.7.0/24", "Overlaps: 10.244.7.1-10.244.7.254 overlaps 10.244.0.0/16, a cluster CIDR: remove it from the pool")]
    [InlineData("192.0.0.0/24", "Overlaps: 192.0.0.1-192.0.0.254 overlaps 192.0.0.1, node node-0000's address: remove it from the pool")]
    [InlineData("198.51.100.0/25", "Overlaps: 198.51.100.1-198.51.100.126 overlaps the older address pool older: remove the overlap from one of them")]
    public void A_pool_that_cannot_serve_says_why(string addresses, string reason) => Play(async (world, api) =>
    {
        api.Pool("older", "198.51.100.0/24");
        await Task.Delay(TimeSpan.FromSeconds(2), world.Time);
        api.Pool("a", $"'{addresses}'");
        await world.Until(() => api.Says("a") != "nothing");
        Assert.Equal($"0 used 0 free False {reason}", api.Says("a"));
        Assert.DoesNotContain("a", (await world.AddressesAsync()).Pools.Keys);
    });

    [Fact]
    public void A_Service_asks_for_a_certain_address_and_an_Event_says_why_it_does_not_get_it() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Service("web", ", loadBalancerIP: 192.0.2.5");
        await world.Until(() => api.Shown("web") == "192.0.2.5");
        api.Service("rival", metadata: ", annotations: {fabric.cni.dev/addresses: 192.0.2.5}");
        api.Service("typo", metadata: ", annotations: {fabric.cni.dev/addresses: 192.0.2}");
        api.Service("six", ", loadBalancerIP: '2001:db8::1'");
        await world.Until(() => api.Events().Count() == 3);
        Assert.Equal(
        [
            "FabricAddressPending rival: 192.0.2.5 is in use by Service default/web",
            "FabricAddressPending six: spec.loadBalancerIP asks for 2001:db8::1, but the Service has no IPv6 ClusterIP",
            "FabricAddressPending typo: the annotation fabric.cni.dev/addresses must be an address, or one of each family, not '192.0.2'",
        ], api.Events().Order(StringComparer.Ordinal));
        api.Service("web", ", loadBalancerIP: 192.0.2.6");
        await world.Until(() => api.Shown("web") == "192.0.2.6" && api.Shown("rival") == "192.0.2.5");
        Assert.Equal("", api.Shown("typo"));
    });

    [Fact]
    public void Services_share_an_address_if_both_say_so() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Service("tcp", metadata: ", annotations: {fabric.cni.dev/sharing-key: dns}");
        await world.Until(() => api.Shown("tcp") == "192.0.2.1");
        api.Service("same", metadata: ", annotations: {fabric.cni.dev/sharing-key: dns}");
        await world.Until(() => api.Shown("same") == "192.0.2.2");
        api.Service("udp", metadata: ", annotations: {fabric.cni.dev/sharing-key: dns}", ports: "{port: 80, protocol: UDP}");
        await world.Until(() => api.Shown("udp") == "192.0.2.1");
    });

    [Fact]
    public void What_was_given_stays_over_other_holders_outages_and_lost_answers() => Play(async (world, api) =>
    {
        api.Lost = 3;
        api.Pool("public", "192.0.2.0/29");
        foreach (var name in (string[])["a", "b", "c"])
            api.Service(name);
        await world.Until(() => api.Shown("a").Length > 0 && api.Shown("b").Length > 0 && api.Shown("c").Length > 0);
        string[] given = [api.Shown("a"), api.Shown("b"), api.Shown("c")];
        Assert.Equal(3, given.Distinct().Count());
        await Task.Delay(While, world.Time);
        var writes = api.Writes.Count;
        world.Start(2);
        await world.MoveAsync();
        await Task.Delay(While, world.Time);
        Assert.Equal(writes, api.Writes.Count);
        api.IsReachable = false;
        api.DeletePool("public");
        await world.MoveAsync();
        await Task.Delay(While, world.Time);
        Assert.Equal(3, (await world.AddressesAsync()).Allocations.Count);
        api.IsReachable = true;
        await world.Until(async () => (await world.AddressesAsync()).Pools.IsEmpty);
        await Task.Delay(While, world.Time);
        Assert.Equal(string.Join(' ', given), $"{api.Shown("a")} {api.Shown("b")} {api.Shown("c")}");
    });

    [Fact]
    public void Many_Services_get_their_addresses_when_the_first_pool_comes() => Play(async (world, api) =>
    {
        for (var i = 0; i < 300; i++)
            api.Service($"s{i}");
        api.Pool("public", "198.18.0.0/16");
        await world.Until(() => api.Says("public").StartsWith("300 used", StringComparison.Ordinal));
        await world.Until(() => Enumerable.Range(0, 300).Select(i => api.Shown($"s{i}")).Where(a => a.Length > 0).Distinct().Count() == 300);
    });

    private static void Play(Func<NetworkWorld, AddressApi, Task> act, bool hasPools = true) => SimulatedLoop.Run(async time =>
    {
        var api = new AddressApi(time, hasPools);
        var world = new NetworkWorld(time)
        {
            FollowAddresses = (w, _) =>
                new KubernetesAddressObjects(api.Client, new ServiceWatches(api.Client, time, new CallbackLogger(w.Troubles.Add)),
                    [], new NodeName("node-a"), new WorkQueues(time), new CallbackLogger(w.Troubles.Add)),
        };
        world.Start(0);
        world.Start(1);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == 2));
        await act(world, api);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));
}
