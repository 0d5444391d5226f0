using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>Nodes that compete for the role, the Network objects that its holder follows, and whoever else uses the networks.</summary>
/// <param name="follow">Makes what a holder follows them with; null: <see cref="Objects"/>.</param>
internal sealed class NetworkWorld(SimulatedTime time, Func<NetworkWorld, INetworkObjects>? follow = null)
{
    private static readonly ClusterSettings Settings = new("test", TimeSpan.FromSeconds(10), null, TimeSpan.FromMinutes(10), PodCidr.SourceFabric,
        [new(Cidr.Parse("10.244.0.0/16"), 24)], [new(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Geneve, 6081)]);

    private readonly MemoryClusterStore _store = new();
    private readonly List<Task> _runs = [];
    private ClusterEntities? _operator;

    public SimulatedTime Time => time;

    public List<TestNode> Nodes { get; } = [];

    public NetworkObjects Objects { get; } = new();

    /// <summary>Makes what a holder follows address pools and Services with; null: nothing.</summary>
    public Func<NetworkWorld, LeaderTerm, IAddressObjects>? FollowAddresses { get; init; }

    /// <summary>Null: the cluster has no Node objects.</summary>
    public NodeObjects? NodeObjects { get; init; }

    /// <inheritdoc cref="VirtualIpOptions.IgnoresExcludeLabel"/>
    public bool IgnoresExcludeLabel { get; init; }

    /// <summary>Null: no address is probed.</summary>
    public ILanProber? Prober { get; init; }

    /// <summary>As each node sees the store.</summary>
    public List<UnsureStore> Stores { get; } = [];

    /// <summary>What followers of the objects had to say.</summary>
    public List<string> Troubles { get; } = [];

    private ClusterEntities Operator => _operator ??= ClusterActors.Start(_store, time, "operator");

    public NetworkReport? Report(NetworkName name) => Objects[name]?.Report;

    public string Say(NetworkName name) =>
        Report(name) is { } r ? $"{r.IsReady} {r.Reason} {r.Generation}: {r.Message}" : "nothing";

    public NodeRef NodeRef(int number) => new(Nodes[number].Identity.Node, Nodes[number].Identity.Uid);

    public void Start(int number)
    {
        Stores.Add(new UnsureStore(_store));
        var node = new TestNode(Stores[^1], time, number, Settings)
        {
            IgnoresExcludeLabel = IgnoresExcludeLabel,
            Prober = Prober,
            Objects = NodeObjects,
            Networks = follow is null ? Objects.Follow : () => follow(this),
            Addresses = FollowAddresses is null ? null : term => FollowAddresses(this, term),
        };
        NodeObjects?.Put(node.Name);
        Nodes.Add(node);
        _runs.Add(node.RunAsync());
    }

    /// <summary>Ends the holder in good order, and waits until another node has the role.</summary>
    public async Task MoveAsync()
    {
        var holder = Nodes.Single(n => n.IsHolder);
        await holder.StopAsync();
        await Until(() => Nodes.Any(n => n.IsHolder && n != holder));
    }

    public Task<AskResult> AskAsync(VirtualNetworks.Command command) => Operator.Get(VirtualNetworks.Stream).AskAsync(command, default);

    public async Task DoAsync(VirtualNetworks.Command command) => Assert.IsType<AskResult.Replied>(await AskAsync(command));

    public async Task<TState> ReadAsync<TState>(ClusterStream<TState> stream)
        where TState : class =>
            (await new ClusterProjection<TState>(stream.Entity, stream.Id("test"), _store, ClusterEvents.Catalog, time).ReadAsync(default)).State;

    public Task<VirtualNetworks.State> StateAsync() => ReadAsync(VirtualNetworks.Stream);

    public Task<ClusterAddresses.State> AddressesAsync() => ReadAsync(ClusterAddresses.Stream);

    public Task<AddressAssignments.State> PlacesAsync() => ReadAsync(AddressAssignments.Stream);

    /// <summary>The node that answers for an address; null: none does.</summary>
    public async Task<NodeName?> PlaceOfAsync(string address) =>
        (await PlacesAsync()).ByAddress.GetValueOrDefault(IpAddress.Parse(address))?.Node;

    public async Task DrainAsync(NodeName node, bool isDrained) =>
        Assert.IsType<AskResult.Replied>(await Operator.Membership.AskAsync(new Membership.Command.Drain(node, isDrained, "by a test"), default));

    public async Task TellAsync(AddressAssignments.Command command) =>
        Assert.IsType<AskResult.Replied>(await Operator.Get(AddressAssignments.Stream).AskAsync(command, default));

    public Task<List<EventEnvelope>> EventsAsync() => EventsAsync(VirtualNetworks.Id("test"));

    public async Task<List<EventEnvelope>> EventsAsync(PersistenceId stream)
    {
        var events = new List<EventEnvelope>();
        await foreach (var envelope in _store.ReadAsync(stream, 1, default))
            events.Add(envelope);
        return events;
    }

    public Task Until(Func<bool> isTrue) => Until(() => Task.FromResult(isTrue()));

    public async Task Until(Func<Task<bool>> isTrue)
    {
        var deadline = time.Elapsed + TimeSpan.FromMinutes(2);
        while (!await isTrue())
        {
            Assert.True(time.Elapsed < deadline, "it did not come true within two minutes");
            await Task.Delay(TimeSpan.FromMilliseconds(50), time);
        }
    }

    public async Task StopAsync()
    {
        foreach (var node in Nodes)
            await node.StopAsync();
        await Task.WhenAll(_runs);
    }
}
