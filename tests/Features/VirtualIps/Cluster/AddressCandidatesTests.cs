using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>Which nodes announce an address when nodes differ in their interfaces and labels.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressCandidatesTests
{
    private const string Address = "192.0.2.100";

    [Theory]
    [InlineData(Address, "192.0.2.11/24", "192.0.2.0/24", "10.96.0.7")]
    [InlineData("2001:db8::100", "2001:db8::11/64", "2001:db8::/64", "'fd00::7'")]
    public void An_address_is_at_a_node_with_a_link_in_its_subnet(string address, string own, string subnet, string clusterIp) => Play(async (world, api) =>
    {
        Publish(world, 0);
        Publish(world, 1, Nic("eth1", own));
        Publish(world, 2, Nic("eth1", own, hasLink: false));
        await SettleAsync(world);
        api.Pool("dmz", $"'{address}'");
        api.Service("web", clusterIps: clusterIp);
        await world.Until(async () => await world.PlaceOfAsync(address) is not null);
        Assert.Equal(world.Nodes[1].Name, await world.PlaceOfAsync(address));

        Publish(world, 1, Nic("eth1", own, hasLink: false));
        await world.Until(async () => await world.PlaceOfAsync(address) is null);
        Assert.Equal($"no node may announce it; node node-0000: it has no interface in {subnet}; node node-0001: its interface eth1 has no link",
            (await PlaceAsync(world, address)).Reason);

        Publish(world, 2, Nic("eth1", own));
        await world.Until(async () => await world.PlaceOfAsync(address) == world.Nodes[2].Name);
    });

    [Fact]
    public void A_pool_selects_nodes_and_interfaces() => Play(async (world, api) =>
    {
        Publish(world, 0, Nic("eth1"));
        Publish(world, 1, Nic("eth2"));
        Publish(world, 2, Nic("eth1"));
        world.NodeObjects!.SetLabels(world.Nodes[1].Name, "edge");
        world.NodeObjects.SetLabels(world.Nodes[2].Name, "edge");
        api.Pool("dmz", Address, ", nodeSelector: {matchLabels: {edge: ''}}, interfaces: [eth1]");
        api.Service("web", ports: "{port: 80}, {port: 53, protocol: UDP}");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        var place = await PlaceAsync(world, Address);
        Assert.Equal((world.Nodes[2].Name, new AddressBinding(["eth1"], ["TCP/80", "UDP/53"])), (place.Node!.Value, place.Binding));

        world.NodeObjects.SetLabels(world.Nodes[0].Name, "edge");
        world.NodeObjects.SetLabels(world.Nodes[2].Name);
        await world.Until(async () => await world.PlaceOfAsync(Address) == world.Nodes[0].Name);
        Assert.Equal("node node-0002 is no longer eligible: the nodeSelector of address pool dmz does not select it", (await PlaceAsync(world, Address)).Reason);
    });

    [Fact]
    public void Ports_are_published_and_survive_a_failover() => Play(async (world, api) =>
    {
        Publish(world, 0);
        Publish(world, 1);
        api.Pool("lan", Address);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        api.IsReachable = false;
        await world.TellAsync(new AddressAssignments.Command.FailNode((await world.PlaceOfAsync(Address))!.Value, "its machine is silent"));
        Assert.Equal(new AddressBinding(Ports: ["TCP/80"]), (await PlaceAsync(world, Address)).Binding);
    });

    [Fact]
    public void A_large_cluster_stores_a_sample_of_the_candidates() => Play(async (world, api) =>
    {
        foreach (var node in world.Nodes.Skip(1))
            world.NodeObjects!.SetLabels(node.Name, "edge");
        api.Pool("dmz", Address, ", nodeSelector: {matchLabels: {edge: ''}}");
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        var place = await PlaceAsync(world, Address);
        Assert.Equal(16, place.Candidates!.Value.Length);
        foreach (var node in place.Candidates.Value)
            await world.TellAsync(new AddressAssignments.Command.FailNode(node, "its machine is silent"));
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        Assert.NotEqual(world.Nodes[0].Name, await world.PlaceOfAsync(Address));
    }, nodes: 19);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_exclude_label_stops_LoadBalancer_IPs_and_an_option_overrides_it(bool isIgnored) => Play(async (world, api) =>
    {
        foreach (var node in world.Nodes)
            world.NodeObjects!.SetLabels(node.Name, NodeObservation.ExcludeLabel);
        api.Pool("lan", $"{Address}-192.0.2.101");
        api.Service("web");
        await world.Until(async () => (await world.PlacesAsync()).ByAddress.Count == 1);
        var place = await PlaceAsync(world, Address);
        Assert.Equal(isIgnored, place.Node is not null);
        Assert.Equal(!isIgnored, place.Reason.Contains($"{NodeObservation.ExcludeLabel}, and --ignore-exclude-lb is off", StringComparison.Ordinal));
    }, ignoresLabel: isIgnored);

    [Fact]
    public void Network_and_broadcast_addresses_are_never_assigned() => Play(async (world, api) =>
    {
        Publish(world, 1, Nic("eth1", "192.0.2.11/25"), Nic("eth2", "2001:db8:0:1::11/64"));
        await SettleAsync(world);
        api.Pool("dmz", "192.0.2.127-192.0.2.128, '2001:db8:0:1::-2001:db8:0:1::1'");
        api.Pool("none", "192.0.2.0");
        api.Service("web", clusterIps: "10.96.0.7, 'fd00::7'");
        await world.Until(() => api.Shown("web") != "");
        Assert.Equal("192.0.2.128,2001:db8:0:1::1", api.Shown("web"));
        Assert.StartsWith("2 used 0 free", api.Says("dmz"), StringComparison.Ordinal);
        Assert.StartsWith("0 used 0 free False Invalid: spec.addresses has only network or broadcast", api.Says("none"), StringComparison.Ordinal);
    });

    [Fact]
    public void Addresses_of_further_interfaces_are_the_nodes_own() => Play(async (world, api) =>
    {
        Publish(world, 0, Nic("docker0", "172.17.0.1/16"));
        Publish(world, 1, Nic("docker0", "172.17.0.1/16"), Nic("eth1", "192.0.2.11/24"));
        await SettleAsync(world);
        api.Pool("dmz", "192.0.2.10-192.0.2.19");
        await world.Until(() => api.Says("dmz") != "nothing");
        Assert.EndsWith("overlaps 192.0.2.11, node node-0001's address: remove it from the pool", api.Says("dmz"), StringComparison.Ordinal);
        Assert.Equal(IpAddress.Parse("192.0.2.11"), Assert.Single(world.Nodes[0].Mesh!.Joined[world.Nodes[1].Name].Addresses ?? []));
    });

    private static NodeInterface Nic(string name, string? address = null, bool hasLink = true) => address?.Split('/') is [var own, var length]
        ? new(name, hasLink, [IpAddress.Parse(own)], [new Cidr(IpAddress.Parse(own), int.Parse(length, null))])
        : new(name, hasLink, [], []);

    private static void Publish(NetworkWorld world, int node, params NodeInterface[] interfaces) => world.Nodes[node].Lease!.PublishInterfaces([.. interfaces]);

    /// <summary>Shorter than the time between two renewals of a lease.</summary>
    private static Task SettleAsync(NetworkWorld world) => Task.Delay(TimeSpan.FromSeconds(0.5), world.Time);

    private static async Task<AddressAssignments.Assignment> PlaceAsync(NetworkWorld world, string address) =>
        (await world.PlacesAsync()).ByAddress[IpAddress.Parse(address)];

    private static void Play(Func<NetworkWorld, AddressApi, Task> act, int nodes = 3, bool ignoresLabel = false) => SimulatedLoop.Run(async time =>
    {
        var api = new AddressApi(time);
        var world = new NetworkWorld(time)
        {
            FollowAddresses = (w, _) =>
                new KubernetesAddressObjects(api.Client, new ServiceWatches(api.Client, time, new CallbackLogger(w.Troubles.Add)),
                    [], new NodeName("node-0000"), new WorkQueues(time), new CallbackLogger(w.Troubles.Add)),
            NodeObjects = new NodeObjects(),
            IgnoresExcludeLabel = ignoresLabel,
        };
        for (var number = 0; number < nodes; number++)
            world.Start(number);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == nodes));
        await act(world, api);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));
}
