using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Services;

/// <summary>A node that follows the Services of a Kubernetes API in memory, with a journal that outlives it.</summary>
internal sealed class ServiceNode
{
    private readonly SimulatedTime _time;
    private readonly MemoryJournal _journal = new();
    private EntityHost? _host;
    private CancellationTokenSource? _ending;
    private Task? _running;
    private long _incarnation;

    private ServiceNode(SimulatedTime time)
    {
        _time = time;
        Disk = new FaultyJournal(
            _journal, seed: 1, JournalFaults.None, (delay, cancellationToken) => new ValueTask(Task.Delay(delay, time, cancellationToken)));
        Api = new ObservedApi(time);
        Queues = new WorkQueues(time);
    }

    public static NodeOptions Options { get; } = SampleOptions.Parameters("node-a").Options with { Services = ServiceScope.Pods };

    public ObservedApi Api { get; }

    /// <summary>By which the agent writes its journal.</summary>
    public FaultyJournal Disk { get; }

    public WorkQueues Queues { get; }

    public ServiceFollower Follower { get; private set; } = null!;

    public NodeProjection Fold { get; private set; } = null!;

    public ServiceState State => Fold.State.Services;

    /// <summary>The one endpoint of each Service that has one.</summary>
    public string Endpoints => string.Join(", ", State.Frontends.SelectMany(f => f.Endpoints));

    /// <summary>Runs a test with a started agent.</summary>
    public static void Run(Func<ServiceNode, Task> test) => SimulatedLoop.Run(async time =>
    {
        var node = new ServiceNode(time);
        await node.StartAsync();
        await test(node);
        await node.StopAsync();
    });

    /// <summary>Opens a journal of Services on an event loop of its own, and closes it after the work.</summary>
    public static async Task WithJournalAsync(INodeJournal file, NodeOptions options, TimeProvider time, Func<ServiceJournal, Task> work)
    {
        await using var loop = new EventLoop("test", static e => Assert.Fail(e.ToString()));
        await loop.RunAsync(async () =>
        {
            var clock = new HlcClock(time, default);
            using var host = HostOf(1, clock, time);
            await using var journal = await ServiceJournal.ReadAsync(file, options, host, clock, default);
            await work(journal);
        });
    }

    private static EntityHost HostOf(long incarnation, HlcClock clock, TimeProvider time) =>
        new(new HostOptions { Writer = Options.NodeName.Value, Incarnation = incarnation }, NodeEvents.Catalog, clock, time, new RecordingObserver());

    public async Task StartAsync()
    {
        Fold = new NodeProjection(new MemoryJournal(), NodeEvents.Catalog, new HlcClock(_time, default));
        var own = new OwnNode(Api.Api, Options.NodeName, _time, Api.Log<OwnNode>());
        _host = HostOf(++_incarnation, Fold.Clock, _time);
        Follower = new ServiceFollower(Api.Api, new ServiceWatches(Api.Api, _time, Api.Log<ServiceWatches>()), own, Options, Fold,
            cancellationToken => ServiceJournal.ReadAsync(Disk, Options, _host, Fold.Clock, cancellationToken),
            () => true, Queues, Api.Loggers);
        await Follower.LoadAsync(default);
        _ending = new CancellationTokenSource();
        _running = Task.WhenAll(own.RunAsync(_ending.Token), Follower.RunAsync(_ending.Token));
    }

    public async Task StopAsync()
    {
        _ending!.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running!);
        _host!.Dispose();
    }

    public async Task UntilAsync(Func<ServiceState, bool> isTrue)
    {
        while (!isTrue(State))
            await Task.Delay(TimeSpan.FromMilliseconds(10), _time);
    }

    /// <summary>Until nothing is left to do, with the API as it is now.</summary>
    public Task SettleAsync() => PassAsync(TimeSpan.FromSeconds(12));

    public Task PassAsync(TimeSpan time) => Task.Delay(time, _time);

    public async Task<List<ServicesChanged>> JournalledAsync()
    {
        var all = new List<ServicesChanged>();
        await foreach (var e in _journal.ReadAllAsync(1, default))
        {
            Assert.True(ServiceEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var known));
            all.Add((ServicesChanged)known);
        }
        return all;
    }

    public void Put(string name, string address, params string[] endpoints) => Api.Api.State.LoadText($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: {{{name}}}, namespace: default}
        spec: {clusterIPs: [{{{address}}}], ports: [{name: http, port: 80}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: {{{name}}}, namespace: default, labels: {kubernetes.io/service-name: {{{name}}}}}
        addressType: IPv4
        endpoints: [{{{string.Join(", ", endpoints)}}}]
        ports: [{name: http, port: 8080}]
        """);
}
