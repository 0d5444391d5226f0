using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Egress;
using Fabric.Egress.Agent;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Policy;

namespace Fabric.Node.Tests.Egress;

/// <summary>A node that follows egress objects, with the labels of a Kubernetes API in memory and a journal that outlives it.</summary>
internal sealed class EgressNode(SimulatedTime time) : IEntityHost, IEgressSource
{
    public static readonly NodeName Name = new("node-a");

    private readonly MemoryJournal _journal = new();
    private readonly Dictionary<PersistenceId, long> _heads = [];
    private readonly ClusterObserver _observer = new();
    private readonly SortedDictionary<string, EgressObject> _objects = new(StringComparer.Ordinal);
    private ClusterObserver.State _observed = new(0);
    private EgressFollower? _follower;
    private CancellationTokenSource? _ending;
    private Task? _running;
    private long _commits;

    public SimulatedTime Time => time;

    public ObservedApi Api { get; } = new(time);

    public NodeProjection Fold { get; private set; } = null!;

    /// <summary>Every change that is in the journal.</summary>
    public List<EgressChanged> Written { get; } = [];

    /// <summary>Whose connections the host was to forget.</summary>
    public List<string> Forgotten { get; } = [];

    /// <summary>Whether the cluster's streams have been read.</summary>
    public bool IsClusterKnown { get; set; } = true;

    public bool IsApiReachable
    {
        set
        {
            Api.Faults.Clear();
            for (var i = 0; !value && i < 10_000; i++)
                Api.Faults.Enqueue(ApiFault.Unreachable);
        }
    }

    /// <summary>Why the journal takes nothing, or null.</summary>
    public string? DiskFault { get; set; }

    public EgressFollower Follower => _follower!;

    public ChangeSignal Changes { get; } = new();

    /// <summary>Each pod with the object by which it leaves the cluster, or a dash.</summary>
    public string Pods => string.Join(' ', Fold.State.Egress.Pods.Values.Select(
        p => $"{p.Pod.Name}:{(p.Number is { } number ? Fold.State.Egress.Paths[number].Name : "-")}"));

    public static void Run(Func<EgressNode, Task> test) => SimulatedLoop.Run(async time =>
    {
        var node = new EgressNode(time);
        await node.StartAsync();
        await test(node);
        await node.StopAsync();
    });

    public async Task RestartAsync()
    {
        await StopAsync();
        await StartAsync();
    }

    /// <summary>Until nothing is left to do.</summary>
    public Task SettleAsync() => Task.Delay(TimeSpan.FromSeconds(5), time);

    /// <param name="number">Also says how old the object is.</param>
    public void Put(string name, int number, string pods, string? holder = "node-b")
    {
        _objects[name] = new EgressObject(new EgressPath(new EgressNumber((ushort)number), name,
            [new EgressIpAssignment(IpAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"192.0.2.{number}")),
                holder is null ? null : new NodeName(holder))]),
            PeerSelector.Parse(pods).Scope!, DateTimeOffset.UnixEpoch.AddSeconds(number));
        Changes.Raise();
    }

    public void Delete(string name)
    {
        _objects.Remove(name);
        Changes.Raise();
    }

    public EgressObjects? Read() => IsClusterKnown ? new EgressObjects([.. _objects.Values], Services) : null;

    public ImmutableArray<IpAddress> Services { get; set; } = [];

    public WorkQueues Queues { get; } = new(time);

    /// <summary>What pods were told for which an object can do nothing.</summary>
    public List<string> Told { get; } = [];

    /// <param name="labels">As in YAML: <c>app: web</c>.</param>
    public PodRef PutPod(string name, string labels)
    {
        Api.Api.State.LoadText($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: { {{labels}} } }
            spec: {nodeName: node-a, containers: [{name: main, image: none}]}
            """);
        return new("default", name, Api.Api.State.Get(BuiltInKinds.Pods, "default", name)["metadata"]!["uid"]!.GetValue<string>());
    }

    public void PutNamespace(string labels) =>
        Api.Api.State.LoadText($$"""{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default", "labels": { {{labels}} } } }""");

    /// <param name="network">Null: the default one.</param>
    public void Attach(PodRef pod, int host, string? network = null)
    {
        var (attachment, pool) = (AttachmentId.Parse($"{pod.Name}/eth0"), AddressPool.Id("fabric", isV6: false));
        Append(Port.Id(attachment), new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "d", new SandboxRef("/run/netns/x", 4, 5),
            new InterfaceName("fab1"), MacAddress.LocallyAdministered(1), 1450, pod, Bridge.Id("br-fabric"), [pool], [], null, [], [], 1, "boot-1",
            network is null ? null : new VirtualAttachment(new NetworkName(network), [])));
        Append(Port.Id(attachment), new PortEvent.AddressAssigned(
            pool, AddressPrefix.Parse(string.Create(CultureInfo.InvariantCulture, $"10.244.1.{host}/24")), IpAddress.Parse("10.244.1.1")));
    }

    public void Detach(PodRef pod) => Append(Port.Id(AttachmentId.Parse($"{pod.Name}/eth0")), new PortEvent.Detached(1));

    /// <summary>The flows follow all that is in the journal.</summary>
    public void Reconcile() => _follower!.OnReconciled(Fold.State.Ordering);

    public Task<AskResult> AskAsync(PersistenceId to, ICommand command, AskContext context)
    {
        Assert.Equal(ClusterObserver.Id(EgressChanged.Stream(Name)), to);
        if (DiskFault is { } fault)
            return Task.FromResult<AskResult>(new AskResult.Unavailable(fault));
        var decision = Assert.IsType<Decision.Accepted>(_observer.Decide(_observed, command, time.GetUtcNow()));
        foreach (var e in decision.Events)
        {
            Append(to, e);
            _observed = _observer.Evolve(_observed, e);
            Written.Add((EgressChanged)e);
        }
        return Task.FromResult<AskResult>(new AskResult.Replied(decision.Reply));
    }

    public void Tell(PersistenceId to, ICommand command, CorrelationId correlation, Causation? causation = null) => throw new NotSupportedException();

    public void Activate(PersistenceId id) => throw new NotSupportedException();

    private async Task StartAsync()
    {
        Fold = new NodeProjection(_journal, NodeEvents.Catalog, new HlcClock(time, default));
        await Fold.LoadAsync(default);
        var pods = new KnownPods(Api.Api, Name, time, Api.Log<KnownPods>(), () => 0);
        var namespaces = new KnownNamespaces(Api.Api, time, Api.Log<KnownNamespaces>(), () => 0);
        _follower = new EgressFollower(this, new PodLabels(Api.Api, pods, namespaces, time), Fold, this, Name, Queues,
            Api.Log<EgressFollower>())
        {
            OnPodsMoved = addresses => Forgotten.AddRange(addresses.Select(a => a.ToString())),
            OnNoEgressRoute = (pod, text) => Told.Add($"{pod}: {text}"),
        };
        _ending = new CancellationTokenSource();
        _running =
            Task.WhenAll(Fold.RunAsync(_ending.Token), pods.RunAsync(_ending.Token), namespaces.RunAsync(_ending.Token), _follower.RunAsync(_ending.Token));
    }

    private async Task StopAsync()
    {
        _ending!.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running!);
    }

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
