using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>A pool in a LAN where other machines have addresses too. Only the second and third node have a link there.</summary>
[Trait("Feature", "load-balancer")]
public sealed class LanSurveyTests
{
    private const string Machine = "the machine with the MAC 02:00:00:00:00:77 (seen on eth1 of node node-0001)";

    [Fact]
    public void A_taken_address_is_skipped_and_the_pool_says_who_has_it() => Play(async (world, api, lan) =>
    {
        lan.Taken.UnionWith(["192.0.2.1", "2001:db8::1"]);
        api.Pool("public", "192.0.2.0/29, '2001:db8::/125'");
        api.Service("web", clusterIps: "10.96.0.7, 'fd00::7'");

        await world.Until(() => api.Shown("web") != "");

        Assert.Equal("192.0.2.2,2001:db8::2", api.Shown("web"));
        await world.Until(() => api.Says("public")
            == $"2 used 9 free True Serves: it assigns addresses; 192.0.2.1 is in use by {Machine}; 2001:db8::1 is in use by {Machine}");
    });

    [Fact]
    public void A_Service_waits_for_a_taken_address_until_its_machine_is_gone() => Play(async (world, api, lan) =>
    {
        lan.Taken.UnionWith(["192.0.2.1", "192.0.2.2"]);
        api.Pool("public", "192.0.2.1-192.0.2.2");
        api.Service("any");
        api.Service("certain", ", loadBalancerIP: 192.0.2.2");
        await Task.Delay(TimeSpan.FromMinutes(2), world.Time);
        Assert.Equal(
        [
            "FabricAddressPending any: all 2 IPv4 addresses for it are in use (public: 192.0.2.1-192.0.2.2); "
                + $"192.0.2.1 is in use by {Machine}; 192.0.2.2 is in use by {Machine}",
            $"FabricAddressPending certain: 192.0.2.2 is in use by {Machine}",
        ], api.Events().Order(StringComparer.Ordinal));
        Assert.Empty((await world.AddressesAsync()).Allocations);

        lan.Taken.Clear();

        await world.Until(() => (api.Shown("any"), api.Shown("certain")) == ("192.0.2.1", "192.0.2.2"));
    });

    [Fact]
    public void Many_Services_in_a_crowded_subnet_take_few_probes() => Play(async (world, api, lan) =>
    {
        lan.Taken.UnionWith(Enumerable.Range(1, 100).Select(i => $"192.0.2.{i}"));
        for (var i = 0; i < 50; i++)
            api.Service($"s{i}");
        api.Pool("public", "192.0.2.1-192.0.2.199");

        await world.Until(() => api.Says("public").StartsWith("50 used 49 free", StringComparison.Ordinal));

        Assert.DoesNotContain((await world.AddressesAsync()).Allocations.Keys, address => lan.Taken.Contains($"{address}"));
        Assert.InRange(lan.Calls, 2, 4);
    });

    [Fact]
    public void Addresses_that_are_routed_or_that_a_load_balancer_may_still_announce_are_not_probed() => Play(async (world, api, lan) =>
    {
        lan.Taken.UnionWith(["192.0.2.5", "198.51.100.1"]);
        api.Service("running");
        api.Show("running", """[{"ip": "192.0.2.5"}]""");
        api.Service("routed");
        api.Pool("public", "198.51.100.1, 192.0.2.5");
        await world.Until(() => api.Shown("routed") == "198.51.100.1" && api.Says("public").StartsWith("2 used", StringComparison.Ordinal));

        api.DeleteService("running");
        api.Service("next");

        await world.Until(() => api.Shown("next") == "192.0.2.5");
        Assert.Equal(0, lan.Calls);
    });

    [Fact]
    public void A_pool_with_interfaces_is_probed_there_in_any_subnet() => Play(async (world, api, lan) =>
    {
        lan.Taken.Add("198.51.100.1");
        api.Pool("public", "198.51.100.0/29", ", interfaces: [eth1]");
        api.Service("web");
        await world.Until(() => api.Shown("web") != "");
        Assert.Equal("198.51.100.2", api.Shown("web"));
    });

    [Theory]
    [InlineData("node-0001", "192.0.2.2")]
    [InlineData("node-0001 node-0002", "192.0.2.1")]
    public void Another_node_probes_for_one_that_cannot_and_without_any_a_Service_is_served(string unable, string shown) => Play(async (world, api, lan) =>
    {
        lan.Taken.Add("192.0.2.1");
        lan.Unable.UnionWith(unable.Split(' '));
        api.Pool("public", "192.0.2.0/29");
        api.Service("web");
        await world.Until(() => api.Shown("web") != "");
        Assert.Equal(shown, api.Shown("web"));
    });

    [Fact]
    public void An_address_moves_while_a_probe_hangs() => Play(async (world, api, lan) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync("192.0.2.1") is not null);
        var first = (await world.PlaceOfAsync("192.0.2.1"))!.Value;
        lan.Duration = TimeSpan.FromMinutes(10);
        api.Service("new");
        await world.Until(() => lan.Calls == 2);

        await world.DrainAsync(first, isDrained: true);

        await world.Until(async () => await world.PlaceOfAsync("192.0.2.1") is { } node && node != first);
        Assert.Equal(("192.0.2.1", "", 2), (api.Shown("web"), api.Shown("new"), lan.Calls));
    });

    private static void Play(Func<NetworkWorld, AddressApi, Lan, Task> act) => SimulatedLoop.Run(async time =>
    {
        var (api, lan) = (new AddressApi(time), new Lan(time));
        var world = new NetworkWorld(time)
        {
            Prober = lan,
            FollowAddresses = (w, _) =>
                new KubernetesAddressObjects(api.Client, new ServiceWatches(api.Client, time, new CallbackLogger(w.Troubles.Add)),
                    [], lan.Self, new WorkQueues(time), new CallbackLogger(w.Troubles.Add)),
        };
        for (var number = 0; number < 3; number++)
            world.Start(number);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == 3));
        world.Nodes[0].Lease!.PublishInterfaces([]);
        foreach (var node in world.Nodes[1..])
            node.Lease!.PublishInterfaces([new NodeInterface("eth1", HasLink: true, [], [Cidr.Parse("192.0.2.0/24"), Cidr.Parse("2001:db8::/64")])]);
        await Task.Delay(TimeSpan.FromSeconds(15), time);
        await act(world, api, lan);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));

    private sealed class Lan(TimeProvider time) : ILanProber
    {
        public HashSet<string> Taken { get; } = [];

        /// <summary>The nodes that can't probe.</summary>
        public HashSet<string> Unable { get; } = [];

        public TimeSpan Duration { get; set; } = TimeSpan.FromMilliseconds(450);

        public int Calls { get; private set; }

        public NodeName Self { get; } = new("node-0000");

        public async Task<ImmutableArray<ForeignAddress>> ProbeAsync(
            NodeName node, string link, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
        {
            Calls++;
            await Task.Delay(Duration, time, cancellationToken);
            return node == Self || Unable.Contains(node.Value) ? throw new IOException("it does not answer")
                : [.. addresses.Where(address => Taken.Contains($"{address}")).Select(address => new ForeignAddress(address, MacAddress.Parse("02:00:00:00:00:77")))];
        }
    }
}
