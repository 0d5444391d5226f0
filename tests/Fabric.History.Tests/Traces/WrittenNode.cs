using System.Text.Json;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.History.Tests;

/// <summary>A node whose events the test writes. The agent's real flow plan derives the flows from them.</summary>
internal sealed class WrittenNode : IAsyncDisposable
{
    public static readonly DateTimeOffset Start = new(2026, 5, 4, 2, 0, 0, TimeSpan.Zero);

    private readonly WrittenJournal _journal;
    private readonly WrittenClock _clock;
    private ushort _lastPort = 10;
    private long _lastPolicies;

    private WrittenNode(int number, WrittenClock clock)
    {
        _clock = clock;
        Number = number;
        Name = new NodeName($"node-{(char)('a' + number - 1)}");
        _journal = new WrittenJournal(Name);
    }

    public int Number { get; }

    public NodeName Name { get; }

    public string Path => _journal.Path;

    public Cidr PodCidr => Cidr.Parse($"10.244.{Number}.0/24");

    public IpAddress Vtep => IpAddress.Parse($"172.30.0.{Number}");

    public NodeState State => _journal.State;

    public static async Task<WrittenNode> MakeAsync(int number, WrittenClock clock)
    {
        var node = new WrittenNode(number, clock);
        await node.HappenAsync(AgentLifecycle.Id(node.Name), new NodeEvent.AgentStarted(node.Name, $"uid-{number}", 1, "0.1.0", "boot", true));
        var bridge = await node.HappenAsync(Bridge.Id("br-fabric"), new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 1,
            new InterfaceName("fabric-gw"), MacAddress.Parse($"0a:fa:b0:00:01:0{number}"), new OfPort(2), new InterfaceName("fabric-tunnel"),
            new OfPort(1), OverlayKind.Vxlan, 4789, new Vni(1), 1450, NodeNetworks.DefaultZone, [Cidr.Parse("10.244.0.0/16")], [node.PodCidr], [node.Vtep]));
        await node.HappenAsync(AgentLifecycle.Id(node.Name), new NodeEvent.PodCidrsAdopted([node.PodCidr]));
        await node.ProgramAsync(bridge);
        return node;
    }

    /// <param name="fixedAddress">Null for the next address of the pod CIDR.</param>
    /// <returns>The event that caused the flow changes.</returns>
    public async Task<Causation> AttachAsync(string pod, IpAddress? fixedAddress = null)
    {
        var port = new OfPort(++_lastPort);
        var id = AttachmentId.Parse($"{Number:x4}{port.Value:x8}/eth0");
        var (pool, bridge) = (AddressPool.Id("pods", isV6: false), Bridge.Id("br-fabric"));
        var names = pod.Split('/', 2);
        var address = fixedAddress ?? PodCidr.At(port.Value);
        await HappenAsync(Port.Id(id), new PortEvent.AttachmentRequested(id, new NetworkName("pods"), "d1", new SandboxRef("/run/netns/x", 4, port.Value),
            new InterfaceName($"fab{port.Value:x8}"), MacAddress.LocallyAdministered(port.Value), 1450, new PodRef(names[0], names[1], "uid"), bridge, [pool],
            [], null, [], [], 1, "boot"));
        await HappenAsync(Port.Id(id), new PortEvent.AddressAssigned(pool, new AddressPrefix(address, 24), PodCidr.At(1)));
        var cause = await HappenAsync(Port.Id(id), new PortEvent.OfPortAssigned(port));
        await ProgramAsync(cause);
        var mac = MacAddress.LocallyAdministered(port.Value);
        await _journal.HappenAsync(
            Port.Id(id), _clock.Now, new PortEvent.AttachmentReady(State.Ports[id].Attempt, 11, mac, 2, mac, port, "5f0e", _clock.Now, _clock.Now));
        return cause;
    }

    public async Task<Causation> DetachAsync(string pod)
    {
        var (id, port) = State.Ports.Single(p => p.Value.Request!.Pod!.ToString() == pod);
        var cause = await HappenAsync(Port.Id(id), new PortEvent.DetachRequested(port.Attempt + 1, "CNI DEL"));
        await ProgramAsync(cause);
        await HappenAsync(Port.Id(id), new PortEvent.PortUnplumbed(port.Attempt + 1));
        await HappenAsync(Port.Id(id), new PortEvent.Detached(port.Attempt + 1));
        return cause;
    }

    public async Task<Causation> OpenTunnelAsync(WrittenNode peer)
    {
        var cause = await HappenAsync(Tunnel.Id(peer.Name), new TunnelEvent.TunnelOpened(peer.Name, $"uid-{peer.Number}", [peer.Vtep], [peer.PodCidr]));
        await ProgramAsync(cause);
        return cause;
    }

    public async Task<Causation> CloseTunnelAsync(WrittenNode peer)
    {
        var cause = await HappenAsync(Tunnel.Id(peer.Name), new TunnelEvent.TunnelClosed(peer.Name, "removed from the cluster"));
        await ProgramAsync(cause);
        return cause;
    }

    /// <summary>Records a change to the policies of this node's pods.</summary>
    public async Task<Causation> ChangePoliciesAsync(PoliciesChanged change)
    {
        var stream = PoliciesChanged.Stream(Name);
        var cause = await HappenAsync(ClusterObserver.Id(stream), change with { Source = stream, SequenceNr = ++_lastPolicies });
        await ProgramAsync(cause);
        return cause;
    }

    /// <summary>Records the node's copy of an event from a cluster stream that it follows.</summary>
    public async Task<Causation> HearAsync<TState>(FollowedStream<TState> stream, PersistenceId source, IEvent e)
        where TState : class
    {
        var copies = ClusterObserver.Id(source);
        if (_journal.HeadOf(copies) == 0)
        {
            await _journal.SaveSnapshotAsync(
                stream.ToSnapshot(new FollowedState<TState>(source, 0, 0, stream.Entity.Initial), State.Ordering, State.Hlc));
        }
        using var payload = JsonDocument.Parse(ClusterEvents.Catalog.Encode(e));
        return await HappenAsync(copies, new ClusterEventObserved(source, _journal.HeadOf(copies) + 1, ClusterEvents.Catalog.ManifestOf(e), State.Hlc,
            payload.RootElement.Clone(), e.Describe()));
    }

    /// <summary>Writes a Service journal with one event, which enables these Services, also for external clients.</summary>
    public async Task ServeAsync(params ServiceFrontend[] services)
    {
        var change = new ServicesChanged("the cluster's Services have been read", [.. services], [], []) { Scope = ServiceScope.All, HasSynced = true };
        var at = _clock.Next();
        var envelope = new EventEnvelope
        {
            Stream = ServiceEvents.Stream(Name), SequenceNr = 1, CommitId = new CommitId(Name.Value, 7, 1), Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0),
            WallTime = at, Manifest = ServiceEvents.Catalog.ManifestOf(change), Correlation = CorrelationId.None, Crc32C = 0,
            Payload = ServiceEvents.Catalog.Encode(change),
        }.WithChecksum();
        await using var journal = SqliteNodeJournal.Open(System.IO.Path.Combine(System.IO.Path.GetDirectoryName(Path)!, ServiceHistory.Name));
        Assert.IsType<AppendOutcome.Appended>(await journal.AppendAsync(new Append(envelope.Stream, 0, [envelope], Durability.Process, []), default));
    }

    /// <summary>Records foreign flows on the bridge. An empty list records their removal.</summary>
    public Task<Causation> DriftAsync(bool repaired, params string[] flows) =>
        HappenAsync(FlowRecorder.Id("br-fabric"), new FlowEvent.DriftFound(flows.Length, [.. flows], 0, [], repaired));

    public Task<Causation> HappenAsync(PersistenceId stream, IEvent e) =>
        _journal.HappenAsync(stream, _clock.Next(), e, about: (e as PortEvent.AttachmentRequested)?.Pod?.ToObjectRef());

    public ValueTask DisposeAsync() => _journal.DisposeAsync();

    public Task ProgramAsync(Causation cause) => _journal.ProgramAsync(_clock.Next(), cause);
}
