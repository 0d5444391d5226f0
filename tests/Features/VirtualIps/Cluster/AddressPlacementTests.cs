using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>Which node answers for the address of a Service, as the singletons decide it.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressPlacementTests
{
    private const string Address = "192.0.2.7";

    [Fact]
    public void A_node_that_is_drained_gives_its_addresses_to_another_one() => Play(async (world, api) =>
    {
        api.Pool("public", Address);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        var first = (await world.PlaceOfAsync(Address))!.Value;
        await world.DrainAsync(first, isDrained: true);
        await world.Until(async () => await world.PlaceOfAsync(Address) is { } now && now != first);
        Assert.Equal($"node {first} is no longer eligible: it is drained", (await world.PlacesAsync()).ByAddress[IpAddress.Parse(Address)].Reason);
        await world.DrainAsync(first, isDrained: false);
        await Task.Delay(TimeSpan.FromMinutes(1), world.Time);
        Assert.NotEqual(first, await world.PlaceOfAsync(Address));
        api.DeleteService("web");
        await world.Until(async () => (await world.PlacesAsync()).ByAddress.IsEmpty);
        Assert.Empty(world.Troubles);
    });

    [Fact]
    public void An_agent_that_is_away_for_long_loses_its_nodes_addresses() => Play(async (world, api) =>
    {
        api.Pool("public", Address);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        var first = (await world.PlaceOfAsync(Address))!.Value;
        var lost = world.Nodes.Single(n => n.Name == first);
        var began = world.Time.Elapsed;
        await lost.KillAsync();
        await world.Until(async () => await world.PlaceOfAsync(Address) != first);
        Assert.InRange(world.Time.Elapsed - began, TimeSpan.FromSeconds(20), AddressAssignments.AddressLifetime);
        Assert.NotNull(await world.PlaceOfAsync(Address));
    });

    [Fact]
    public void A_new_holder_of_the_singletons_moves_no_address_before_it_has_read_who_has_them() => Play(async (world, api) =>
    {
        api.Pool("public", Address);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        api.IsReachable = false;
        await world.MoveAsync();
        await Task.Delay(TimeSpan.FromSeconds(10), world.Time);
        Assert.DoesNotContain("addresses-left/1", (await world.EventsAsync(AddressAssignments.Id("test"))).Select(e => e.Manifest));
        Assert.NotNull(await world.PlaceOfAsync(Address));
    });

    [Fact]
    public void What_a_node_says_of_another_stands_when_the_singletons_look() => Play(async (world, api) =>
    {
        api.Pool("public", Address);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
        var first = (await world.PlaceOfAsync(Address))!.Value;
        await world.TellAsync(new AddressAssignments.Command.FailNode(first, "its machine is silent"));
        var second = await world.PlaceOfAsync(Address);
        Assert.NotEqual(first, second);
        api.Service("other");
        await Task.Delay(TimeSpan.FromMinutes(1), world.Time);
        Assert.Equal(second, await world.PlaceOfAsync(Address));
        Assert.Equal("its machine is silent", (await world.PlacesAsync()).Failed[first].Reason);
    });

    [Fact]
    public void A_Service_that_wants_its_clients_addresses_is_answered_for_where_it_has_endpoints() => Play(async (world, api) =>
    {
        api.Pool("public", Address);
        api.Endpoints("web", "node-0001", "-node-0002");
        api.Service("web", ", externalTrafficPolicy: Local");
        await world.Until(async () => await world.PlaceOfAsync(Address) == new NodeName("node-0001"));
        api.Endpoints("web", "node-0002");
        await world.Until(async () => await world.PlaceOfAsync(Address) == new NodeName("node-0002"));
        api.Endpoints("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is null);
        Assert.StartsWith("its Service has externalTrafficPolicy Local",
            (await world.PlacesAsync()).ByAddress[IpAddress.Parse(Address)].Reason, StringComparison.Ordinal);
        api.Service("web");
        await world.Until(async () => await world.PlaceOfAsync(Address) is not null);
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
        for (var number = 0; number < 3; number++)
            world.Start(number);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == 3));
        await act(world, api);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));
}
