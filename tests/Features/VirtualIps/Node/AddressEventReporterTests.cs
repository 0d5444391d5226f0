using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Node.Tests.Kubernetes;

[Trait("Feature", "load-balancer")]
public sealed class AddressEventReporterTests
{
    [Fact]
    public void A_Service_is_told_once_which_node_answers_and_when_none_does() => Play(async world =>
    {
        world.Give("web", "192.0.2.1", "2001:db8::1");
        world.Place("node-b", "it is new", "192.0.2.1", "2001:db8::1");
        await world.PassAsync(30);
        Assert.Equal(["Normal FabricAddressPlaced web: node node-b announces 192.0.2.1, 2001:db8::1: it is new"], await world.EventsAsync());

        world.Place("node-a", "node node-b can't: its Open vSwitch does not answer", "192.0.2.1");
        await world.PassAsync(30);
        Assert.Equal("Normal FabricAddressPlaced web: node node-a announces 192.0.2.1: node node-b can't: its Open vSwitch does not answer",
            (await world.EventsAsync()).Last());

        world.Place(null, "no node may announce virtual IPs", "192.0.2.1", "2001:db8::1");
        await world.PassAsync(30);
        Assert.Equal("Warning FabricAddressUnanswered web: no node announces 192.0.2.1, 2001:db8::1: no node may announce virtual IPs",
            (await world.EventsAsync()).Last());
        Assert.Equal(3, (await world.EventsAsync()).Length);
    });

    [Fact]
    public void A_new_Service_has_a_moment_for_its_endpoints() => Play(async world =>
    {
        world.Give("web", "192.0.2.1");
        world.Place(null, "there is no endpoint", "192.0.2.1");
        await world.PassAsync(3);
        world.Place("node-a", "a node may announce it again", "192.0.2.1");
        await world.PassAsync(30);
        Assert.Equal(["Normal FabricAddressPlaced web: node node-a announces 192.0.2.1: a node may announce it again"], await world.EventsAsync());
    });

    [Fact]
    public void Whoever_speaks_next_repeats_nothing() => Play(async world =>
    {
        world.Give("web", "192.0.2.1");
        world.Place("node-a", "it is new", "192.0.2.1");
        await world.PassAsync(30);
        await world.RestartAsync();
        await world.PassAsync(30);
        Assert.Single(await world.EventsAsync());

        // The API forgets Events after an hour. That is no reason to write old ones anew.
        await world.PassAsync(1_200);
        await world.ForgetAsync();
        await world.RestartAsync();
        await world.PassAsync(30);
        Assert.Empty(await world.EventsAsync());
    });

    [Fact]
    public void A_thousand_addresses_that_move_at_once_are_no_storm() => Play(async world =>
    {
        var addresses = Enumerable.Range(0, 1_000).Select(i => $"198.18.{i / 250}.{1 + i % 250}").ToArray();
        for (var i = 0; i < addresses.Length; i++)
            world.Give($"s{i}", addresses[i]);
        world.Place("node-a", "node node-b can't: its machine is silent", addresses);
        await world.PassAsync(10);
        Assert.InRange((await world.EventsAsync()).Length, 50, 100);
        await world.PassAsync(170);
        Assert.Equal(1_000, (await world.EventsAsync()).Length);
    });

    [Fact]
    public void An_api_that_does_not_answer_is_asked_again() => Play(async world =>
    {
        world.Api.Faults.Enqueue(ApiFault.Unavailable);
        world.Give("web", "192.0.2.1");
        world.Place("node-a", "it is new", "192.0.2.1");
        await world.PassAsync(30);
        Assert.Single(await world.EventsAsync());
        Assert.Contains(world.Api.Lines, l => l.Contains("are tried again", StringComparison.Ordinal));
    });

    private static void Play(Func<World, Task> test) => SimulatedLoop.Run(async time =>
    {
        var world = new World(time);
        await test(world);
        await world.StopAsync();
    }, TimeSpan.FromHours(1));

    /// <summary>Addresses and their places as an agent has heard of them, and a Kubernetes API in memory.</summary>
    private sealed class World
    {
        private readonly SimulatedTime _time;
        private readonly ChangeSignal _changes = new();
        private ClusterAddresses.State _addresses = new ClusterAddresses().Initial;
        private AddressAssignments.State _places = new AddressAssignments().Initial;
        private CancellationTokenSource _ending = new();
        private Task _running;

        public World(SimulatedTime time)
        {
            (_time, Api) = (time, new ObservedApi(time));
            _running = RunAsync();
        }

        public ObservedApi Api { get; }

        public void Give(string service, params string[] addresses)
        {
            var holder = new AddressOwner("Service", "default", service, $"uid-{service}");
            foreach (var address in addresses)
            {
                _addresses = new ClusterAddresses().Evolve(
                    _addresses, new ClusterAddressEvent.VirtualIpAllocated(IpAddress.Parse(address), "public", holder, _time.GetUtcNow()));
            }
        }

        public void Place(string? node, string reason, params string[] addresses)
        {
            var at = node is null ? (NodeName?)null : new NodeName(node);
            _places = new AddressAssignments().Evolve(_places, new AssignmentEvent.AddressesAssigned(
                [.. addresses.Select(a => new AssignedAddress(IpAddress.Parse(a), at))], reason, _time.GetUtcNow()));
            _changes.Raise();
        }

        public Task PassAsync(int seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), _time);

        public async Task<string[]> EventsAsync() => [.. (await ListAsync()).Select(e => $"{e.Type} {e.Reason} {e.InvolvedObject.Name}: {e.Message}")];

        public async Task ForgetAsync()
        {
            foreach (var e in await ListAsync())
                await Api.Api.DeleteAsync(EventObject.Resource, e.Metadata.Namespace, e.Metadata.Name!, null, default);
        }

        public async Task RestartAsync()
        {
            await StopAsync();
            _ending = new CancellationTokenSource();
            _running = RunAsync();
        }

        public async Task StopAsync()
        {
            _ending.Cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running);
        }

        private Task RunAsync() =>
            new AddressEventReporter(Api.Api, new NodeName("node-a"), () => (_addresses, _places), _changes, new WorkQueues(_time),
                Api.Log<AddressEventReporter>()).RunAsync(_ending.Token);

        private async Task<ImmutableArray<EventObject>> ListAsync() =>
            [.. (await Api.Api.ListAsync(EventObject.Resource, ObjectQuery.All, 10_000, null, null, default)).Items.OrderBy(e => e.FirstTimestamp)];
    }
}
