using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Policies;

/// <summary>A node that follows the policies of a Kubernetes API in memory, with a journal that outlives it.</summary>
internal sealed class PolicyNode(SimulatedTime time) : IEntityHost
{
    public static readonly NodeName Name = new("node-a");

    private static readonly PersistenceId Stream = PoliciesChanged.Stream(Name);

    private readonly MemoryJournal _journal = new();
    private readonly Dictionary<PersistenceId, long> _heads = [];
    private readonly ClusterObserver _observer = new();
    private ClusterObserver.State _observed = new(0);
    private CancellationTokenSource? _ending;
    private Task? _running;
    private long _commits;
    private int _containers;

    public ObservedApi Api { get; } = new(time);

    public WorkQueues Queues { get; } = new(time);

    public PolicyFollower Follower { get; private set; } = null!;

    public NodeProjection Fold { get; private set; } = null!;

    /// <summary>The pods that were closed because nobody could say what selects them.</summary>
    public List<string> Closed { get; } = [];

    /// <summary>Every change that is in the journal.</summary>
    public List<PoliciesChanged> Changes { get; } = [];

    /// <summary>How long each change took until its flows were confirmed.</summary>
    public List<TimeSpan> Applied { get; } = [];

    public bool IsSingleton { get; set; }

    /// <summary>Who else knows the peers; null: nobody.</summary>
    public IPeerSource? Others { get; set; }

    /// <summary>Why the journal takes nothing, or null.</summary>
    public string? DiskFault { get; set; }

    /// <summary>Whether an append that fails has been written all the same.</summary>
    public bool LosesAnswers { get; set; }

    public AgentSlices Unjournalled { get; } = new();

    public PolicyState State => Fold.State.Policies;

    /// <param name="isStarted">Whether the test begins with a running agent.</param>
    public static void Run(Func<PolicyNode, Task> test, bool isStarted = true) => SimulatedLoop.Run(async time =>
    {
        var node = new PolicyNode(time);
        if (isStarted)
            await node.StartAsync();
        await test(node);
        await node.StopAsync();
    });

    public async Task StartAsync()
    {
        Fold = new NodeProjection(_journal, NodeEvents.Catalog, new HlcClock(time, default));
        await Fold.LoadAsync(default);
        var pods = new KnownPods(Api.Api, Name, time, Api.Log<KnownPods>(), () => 0);
        Follower = new PolicyFollower(Api.Api, pods, SampleOptions.Parameters(Name.Value).Options, Fold, this, Others, Queues, Api.Loggers, () => 0,
            Unjournalled)
        {
            OnPodClosed = (pod, _) => Closed.Add($"{pod}"),
            IsLeader = () => IsSingleton,
            OnApplied = Applied.Add,
        };
        _ending = new CancellationTokenSource();
        _running = Task.WhenAll(Fold.RunAsync(_ending.Token), pods.RunAsync(_ending.Token), Follower.RunAsync(_ending.Token));
    }

    public async Task StopAsync()
    {
        _ending!.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running!);
    }

    public async Task RestartAsync()
    {
        if (_running is not null)
            await StopAsync();
        await StartAsync();
    }

    public async Task UntilAsync(Func<PolicyState, bool> isTrue)
    {
        while (!isTrue(State))
            await Task.Delay(TimeSpan.FromMilliseconds(10), time);
    }

    /// <summary>Until nothing is left to do, with the API as it is now.</summary>
    public Task SettleAsync() => PassAsync(TimeSpan.FromSeconds(5));

    public Task PassAsync(TimeSpan duration) => Task.Delay(duration, time);

    public void Apply(string manifest) => Api.Api.State.LoadText(manifest);

    /// <param name="labels">As in YAML: <c>app: web</c>.</param>
    public void PutPod(string name, string labels, string address = "", string node = "node-a")
    {
        Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: { {{labels}} } }
            spec: {nodeName: {{node}}, containers: [{name: main, image: none, ports: [{name: http, containerPort: 8080}]}]}
            """);
        if (address.Length > 0)
        {
            Api.Api.State.Patch(BuiltInKinds.Pods, "default", name, new PatchRequest("application/merge-patch+json",
                Encoding.UTF8.GetBytes($$$"""{"status": {"phase": "Running", "podIP": "{{{address}}}", "podIPs": [{"ip": "{{{address}}}"}]}}""")), "status", new WriteOptions("test"));
        }
    }

    public void PutNamespace(string name, string labels) =>
        Apply($$"""{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "{{name}}", "labels": { {{labels}} } } }""");

    /// <summary>A policy that lets only some pods reach those with the label <c>app: db</c>.</summary>
    public void PutPolicy(string name, string from) => Apply($$$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: {{{name}}}, namespace: default}
        spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [{{{from}}}]}]}
        """);

    public Task DeleteAsync<T>(ResourceKind<T> kind, string? ns, string name)
        where T : class, IApiObject => new SimulatedKubernetesApi(Api.Api.State).DeleteAsync(kind, ns, name, null, default);

    public void ForceDeletePod(string name) => Api.Api.State.Delete(BuiltInKinds.Pods, "default", name, new DeleteOptions(GracePeriodSeconds: 0));

    public PodRef PodRef(string name) =>
        new("default", name, Api.Api.State.Get(BuiltInKinds.Pods, "default", name)["metadata"]!["uid"]!.GetValue<string>());

    /// <summary>What ADD does for a pod, as far as policies need it.</summary>
    public async Task<string?> AddAsync(PodRef pod, string address)
    {
        if (await Follower.PrepareAsync(pod, null, default) is { } fault)
            return fault;
        Attach(pod, address);
        return null;
    }

    /// <summary>An attachment that is in the journal, whoever wrote it.</summary>
    public void Attach(PodRef pod, string address)
    {
        var attachment = AttachmentId.Parse(string.Create(CultureInfo.InvariantCulture, $"c{++_containers}/eth0"));
        var pool = AddressPool.Id("fabric", isV6: false);
        Append(Port.Id(attachment), new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "d", new SandboxRef("/run/netns/x", 4, 5),
            new InterfaceName("fab1"), MacAddress.LocallyAdministered(1), 1450, pod, Bridge.Id("br-fabric"), [pool], [], null, [], [], 1, "boot-1"));
        Append(Port.Id(attachment), new PortEvent.AddressAssigned(pool, AddressPrefix.Parse($"{address}/24"), IpAddress.Parse("10.244.1.1")));
    }

    public void Detach(PodRef pod)
    {
        var attachment = Fold.State.Ports.Single(p => p.Value.Request?.Pod == pod).Key;
        Append(Port.Id(attachment), new PortEvent.Detached(1));
    }

    /// <summary>Another node joins the mesh, or has other addresses.</summary>
    public void Meet(string peer, string podCidr, string vtep, params string[] addresses) => Append(Tunnel.Id(new NodeName(peer)), new TunnelEvent.TunnelOpened(
        new NodeName(peer), $"uid-{peer}", [IpAddress.Parse(vtep)], [Cidr.Parse(podCidr)], Addresses: [.. addresses.Select(a => IpAddress.Parse(a))]));

    /// <summary>What a release writes that knows no policies.</summary>
    public async Task RunOlderReleaseAsync()
    {
        await StopAsync();
        var state = Fold.State.With(PolicyState.Empty);
        await _journal.SaveSnapshotAsync(NodeStateSnapshot.Of(state), default);
        await StartAsync();
    }

    public Task<AskResult> AskAsync(PersistenceId to, ICommand command, AskContext context)
    {
        Assert.Equal(ClusterObserver.Id(Stream), to);
        if (DiskFault is { } fault && !LosesAnswers)
            return Task.FromResult<AskResult>(new AskResult.Unavailable(fault));
        var decision = Assert.IsType<Decision.Accepted>(_observer.Decide(_observed, command, time.GetUtcNow()));
        foreach (var e in decision.Events)
        {
            Append(to, e);
            _observed = _observer.Evolve(_observed, e);
            Changes.Add((PoliciesChanged)e);
        }
        return Task.FromResult<AskResult>(DiskFault is null ? new AskResult.Replied(decision.Reply) : new AskResult.Unavailable(DiskFault));
    }

    public void Tell(PersistenceId to, ICommand command, CorrelationId correlation, Causation? causation = null) => throw new NotSupportedException();

    public void Activate(PersistenceId id) => throw new NotSupportedException();

    private void Append(PersistenceId stream, IEvent e)
    {
        var head = _heads.GetValueOrDefault(stream);
        _heads[stream] = head + 1;
        var envelope = new EventEnvelope
        {
            Stream = stream, SequenceNr = head + 1, CommitId = new CommitId("node-a", 1, ++_commits), Hlc = new Hlc(_commits, 0),
            WallTime = time.GetUtcNow(), Manifest = NodeEvents.Catalog.ManifestOf(e), Correlation = CorrelationId.None, Crc32C = 0,
            Payload = NodeEvents.Catalog.Encode(e), Event = e,
        };
        ImmutableArray<InternedText> texts = [.. e is IInterningEvent interning ? interning.Texts.Select(t => new InternedText(t.Id, t.Text)) : []];
        Assert.True(_journal.AppendAsync(new Append(stream, head, [envelope.WithChecksum()], Durability.Process, texts), default).IsCompletedSuccessfully);
    }
}
