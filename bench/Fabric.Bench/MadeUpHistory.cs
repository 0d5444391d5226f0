using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.TestSetup;

namespace Fabric.Bench;

/// <summary>A journal in which pods come and go, written and snapshotted by the agent's own parts.</summary>
internal sealed class MadeUpHistory : IAsyncDisposable
{
    /// <summary>At least so many pods are there at any moment after the first ones, and at most twice as many.</summary>
    public const int Live = 250;

    /// <summary>The ordering by which the first pods are there.</summary>
    public const int Settled = 10_000;

    // A million events in a week: what a node's journal keeps.
    private static readonly TimeSpan PodEvery = TimeSpan.FromSeconds(9);

    private static readonly PersistenceId BridgeId = Bridge.Id("br-fabric");
    private static readonly PersistenceId Pool = AddressPool.Id("pods", isV6: false);
    private static readonly PersistenceId Flows = FlowRecorder.Id("br-fabric");
    private static readonly Cidr Block = Cidr.Parse("10.244.0.0/20");

    private readonly SqliteNodeJournal _journal;
    private readonly EventLoop _loop = new("history", e => Results.Progress($"{e}"));
    private readonly MadeUpTime _time = new();
    private readonly HlcClock _clock;
    private readonly NodeProjection _fold;
    private readonly FlowPlan _plan = AgentTestOptions.NewFlowPlan();
    private readonly Dictionary<PersistenceId, long> _heads = [];
    private readonly List<(long Ready, Pod[] Pods)> _batches = [];
    private readonly CancellationTokenSource _end = new();
    private readonly Task _folding;
    private int _pods;

    private MadeUpHistory(string path)
    {
        Path = path;
        _journal = SqliteNodeJournal.Open(path);
        _clock = new HlcClock(_time, default);
        _fold = new NodeProjection(_journal, NodeEvents.Catalog, new HlcClock(_time, default));
        _folding = _loop.RunAsync(() => _fold.RunAsync(_end.Token));
    }

    public string Path { get; }

    public long LastOrdering => _journal.LastOrdering;

    public static MadeUpHistory Begin(string path) => new(path);

    /// <summary>Goes on until there are so many events.</summary>
    public Task GrowAsync(long events) => _loop.RunAsync(async () =>
    {
        if (LastOrdering == 0)
            await BeginAsync();
        while (LastOrdering < events)
        {
            var next = Enumerable.Range(_pods, Live).Select(n => new Pod(n)).ToArray();
            await AttachAsync(next);
            var last = _batches.Count > 0 ? _batches[^1].Pods : [];
            _batches.Add((LastOrdering, next));
            await DetachAsync(last);
            _time.Now += Live * PodEvery;
            _pods += Live;
            if (_pods % 10_000 == 0)
                Results.Progress($"{LastOrdering:n0} events");
        }
        await _fold.WhenAppliedAsync(LastOrdering, default);
    });

    /// <summary>Two pods that were there after an event.</summary>
    public (Pod One, Pod Other) PodsAt(long ordering)
    {
        var pods = _batches.FindLast(b => b.Ready <= ordering).Pods;
        return (pods[(int)(ordering % Live)], pods[(int)((ordering + 1) % Live)]);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        try
        {
            await _folding;
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // That is how it ends.
        }
        await _journal.DisposeAsync();
        await _loop.DisposeAsync();
        _end.Dispose();
    }

    private async Task BeginAsync()
    {
        var node = new NodeName("node-a");
        await AppendAsync(AgentLifecycle.Id(node), [
            (new NodeEvent.AgentStarted(node, "uid-a", 1, "0.1.0", "boot-1", true), null), (new NodeEvent.PodCidrsAdopted([Block]), null),
        ]);
        await AppendAsync(BridgeId, [(new BridgeEvent.BridgeConfigured("br-fabric", "system", 1, new InterfaceName("fabric-gw"),
            MacAddress.Parse("0a:fa:b0:00:00:02"), new OfPort(2), new InterfaceName("fabric-tunnel"), new OfPort(1), OverlayKind.Geneve, 6081,
            new Vni(7000), 1450, NodeNetworks.DefaultZone, [Cidr.Parse("10.244.0.0/16")], [Block], [IpAddress.Parse("192.0.2.10")]), null)]);
        await AppendAsync(Pool, [(new PoolEvent.PoolOpened(Block, PoolBlock.ReservedInPodCidr), null)]);
        await AppendAsync(Flows, [(Changed(BridgeId, [], (await PlanAsync())[BridgeId]), null)]);
    }

    private async Task AttachAsync(Pod[] pods)
    {
        await EachAsync(pods, p => [
            new PortEvent.AttachmentRequested(p.Attachment, new NetworkName("pods"), "digest",
                new SandboxRef($"/var/run/netns/cni-{p.Number:x8}", 4, (ulong)p.Number), new InterfaceName($"fab{p.Number:x8}"), p.Mac, 1450,
                new PodRef("default", $"web-{p.Number}", $"{p.Number:x8}"), BridgeId, [Pool], [], null, [], [], 1, "boot-1"),
        ]);
        await AppendAsync(Pool, pods.Select(p => Of(p, new PoolEvent.AddressAllocated(p.Attachment, p.Address, false))));
        await AppendAsync(BridgeId, pods.Select(p => Of(p, new BridgeEvent.OfPortTaken(p.Attachment, p.OfPort, false))));
        await EachAsync(pods, p => [
            new PortEvent.AddressAssigned(Pool, new AddressPrefix(p.Address, 20), Block.At(1)), new PortEvent.OfPortAssigned(p.OfPort),
        ]);
        var plan = await PlanAsync();
        foreach (var pod in pods)
            pod.Flows = plan[Port.Id(pod.Attachment)];
        await AppendAsync(Flows, pods.Select(p => Of(p, Changed(Port.Id(p.Attachment), [], p.Flows))));
        await EachAsync(pods, p => [new PortEvent.AttachmentReady(1, 11, p.Mac, 2, p.Mac, p.OfPort, $"{p.Number:x8}")]);
    }

    private async Task DetachAsync(Pod[] pods)
    {
        await EachAsync(pods, _ => [new PortEvent.DetachRequested(2, "CNI DEL")]);
        await AppendAsync(Flows, pods.Select(p => Of(p, Changed(Port.Id(p.Attachment), p.Flows, []))));
        await AppendAsync(Pool, pods.Select(p => Of(p, new PoolEvent.AddressReleased(p.Attachment, p.Address, _time.Now))));
        await AppendAsync(BridgeId, pods.Select(p => Of(p, new BridgeEvent.OfPortFreed(p.Attachment, p.OfPort, _time.Now))));
        await EachAsync(pods, _ => [
            new PortEvent.PortUnplumbed(2), new PortEvent.AllocationReleased(BridgeId), new PortEvent.AllocationReleased(Pool), new PortEvent.Detached(2),
        ]);
        foreach (var pod in pods)
        {
            _heads.Remove(Port.Id(pod.Attachment));
            pod.Flows = [];
        }
    }

    /// <summary>The agent's own flows for what has happened so far.</summary>
    private async Task<IReadOnlyDictionary<PersistenceId, ImmutableArray<PlannedFlow>>> PlanAsync()
    {
        await _fold.WhenAppliedAsync(LastOrdering, default);
        return _plan.Compute(_fold.State);
    }

    private IEvent Changed(PersistenceId owner, ImmutableArray<PlannedFlow> removed, ImmutableArray<PlannedFlow> added) =>
        new FlowEvent.FlowsChanged([.. removed.Select(f => f.Text.Id)], [.. added.Select(f => f.Text.Id)], $"{owner}", _time.Now, _time.Now)
        {
            Texts = [.. removed.Concat(added).Select(f => (f.Text.Id, f.Text.Text))],
        };

    private Task EachAsync(Pod[] pods, Func<Pod, IEvent[]> events) =>
        Task.WhenAll(pods.Select(p => AppendAsync(Port.Id(p.Attachment), events(p).Select(e => Of(p, e)))));

    private static (IEvent Event, Pod? Pod) Of(Pod pod, IEvent e) => (e, pod);

    private async Task AppendAsync(PersistenceId stream, IEnumerable<(IEvent Event, Pod? Pod)> events)
    {
        var all = events.ToArray();
        if (all.Length == 0)
            return;
        var last = _heads.GetValueOrDefault(stream);
        _heads[stream] = last + all.Length;
        var envelopes = all.Select((e, i) =>
        {
            var reading = _clock.Next();
            return new EventEnvelope
            {
                Stream = stream, SequenceNr = last + i + 1, CommitId = new CommitId("node-a", 1, last + 1), Hlc = reading.Hlc,
                WallTime = reading.Wall, Manifest = NodeEvents.Catalog.ManifestOf(e.Event), Correlation = e.Pod?.Request ?? CorrelationId.None,
                ObjectRef = (e.Event as PortEvent.AttachmentRequested)?.Pod?.ToObjectRef(), Crc32C = 0,
                Payload = NodeEvents.Catalog.Encode(e.Event), Event = e.Event,
            }.WithChecksum();
        });
        var texts = all.Select(e => e.Event).OfType<IInterningEvent>().SelectMany(e => e.Texts).Select(t => new InternedText(t.Id, t.Text));
        // Appends that are to be synced are committed in groups: many times as fast as each one alone.
        if (await _journal.AppendAsync(new Append(stream, last, [.. envelopes], Durability.Synced, [.. texts]), default)
            is not AppendOutcome.Appended)
            throw new InvalidOperationException($"the history of {stream} could not be written");
    }

    private sealed class MadeUpTime : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }

    /// <summary>One that lives for a while; address and port number come again for later ones.</summary>
    public sealed record Pod(int Number)
    {
        public AttachmentId Attachment { get; } = new(new ContainerId($"{Number:x64}"), new InterfaceName("eth0"));

        public IpAddress Address { get; } = Block.At((UInt128)(2 + Number % 4000));

        public OfPort OfPort { get; } = new((ushort)(64 + Number % 20_000));

        public MacAddress Mac => MacAddress.LocallyAdministered(OfPort.Value);

        /// <summary>As kubectl names it.</summary>
        public string Name => $"default/web-{Number}";

        public CorrelationId Request { get; } = new($"{Number:x12}");

        /// <summary>While it is attached.</summary>
        public ImmutableArray<PlannedFlow> Flows { get; set; } = [];
    }
}
