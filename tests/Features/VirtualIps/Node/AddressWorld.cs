using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests.Addresses;

/// <summary>Node b among a, c, d and e, whose machines fall silent, and a cluster store that may not answer it.</summary>
internal sealed class AddressWorld(SimulatedTime time) : IAddressAssignments, IHostProbe, IVirtualIpDriver
{
    public const string Self = "b";

    private static readonly AddressAssignments Entity = new();

    private readonly CancellationTokenSource _life = new();
    private Task _running = Task.CompletedTask;
    private long? _switchLostAt;

    public WorkQueues Queues { get; } = new(time);

    /// <summary>What the store has.</summary>
    public AddressAssignments.State Stored { get; private set; } = Entity.Initial;

    /// <summary>What this node has told the cluster, in the words of the events that came of it.</summary>
    public List<string> Told { get; } = [];

    /// <summary>How often the store was only read.</summary>
    public int Reads { get; private set; }

    public HashSet<string> Silent { get; } = [];

    /// <summary>Whether this node has a way to others.</summary>
    public bool CanAsk { get; set; } = true;

    public bool HasStore { get; set; } = true;

    /// <summary>Whether other agents answer, and know what the store has.</summary>
    public bool HasAgents { get; set; }

    /// <summary>Set while the agent does not run: what it waits for does not come.</summary>
    public TaskCompletionSource? Paused { get; set; }

    public bool HasSwitch
    {
        get => _switchLostAt is null;
        set => _switchLostAt = value ? null : time.GetTimestamp();
    }

    public bool IsCutOff { get; set; }

    public AddressWatch Watch { get; private set; } = null!;

    public ImmutableArray<IpAddress> Held { get; private set; } = [];

    /// <summary>How often the kernel was told what to hold.</summary>
    public int Holds { get; private set; }

    /// <summary>What the kernel answers instead.</summary>
    public KernelException? KernelFault { get; set; }

    public ChangeSignal Changes { get; } = new();

    public AddressAssignments.State? State { get; private set; }

    public bool IsWatchInterrupted => !HasStore;

    /// <param name="nodes">Those of the cluster, which may answer for addresses.</param>
    /// <param name="kernelFault">What the kernel answers from the start.</param>
    /// <param name="others">Protocols beside ARP and NDP.</param>
    public static void Play(string nodes, Func<AddressWorld, Task> act, KernelException? kernelFault = null,
        params IVirtualIpAnnouncer[] others) => SimulatedLoop.Run(async time =>
    {
        var world = new AddressWorld(time) { KernelFault = kernelFault };
        await world.StartAsync(nodes.Split(' '), others);
        await act(world);
        world._life.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => world._running);
    });

    public TimeSpan Now => time.Elapsed;

    public Task PassAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), time);

    public async Task<TimeSpan> UntilAsync(Func<bool> condition)
    {
        var began = Now;
        while (!condition())
            await PassAsync(0.01);
        return Now - began;
    }

    /// <summary>Somebody else writes to the store; the node hears of it if it reaches the store.</summary>
    public void Write(AddressAssignments.Command command)
    {
        Decide(command);
        if (HasStore && Paused is null)
            Hear();
    }

    /// <summary>Places an address at a node, by asking for it there alone.</summary>
    public void Place(string address, string node) => Write(new AddressAssignments.Command.Sync(
        ImmutableSortedDictionary<IpAddress, ImmutableArray<NodeName>?>.Empty.Add(IpAddress.Parse(address), [new NodeName(node)]),
        Stored.Nodes.ToImmutableSortedDictionary(n => n, _ => (string?)null)));

    public async Task<AddressAssignments.State?> AskAsync(AddressAssignments.Command? command, CancellationToken cancellationToken)
    {
        if (!HasStore)
            await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
        if (command is null)
            Reads++;
        else
            Told.AddRange(Decide(command));
        Hear();
        return State;
    }

    public async Task<bool> QueryAgentsAsync(ImmutableArray<NodeName> nodes, CancellationToken cancellationToken)
    {
        if (HasAgents)
        {
            Hear();
            return true;
        }
        try
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // None answers.
        }
        return false;
    }

    public async Task<PingResult> PingAsync(IpAddress host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Paused is { } paused)
            await paused.Task;
        if (!CanAsk)
            return PingResult.Unknown;
        if (!Silent.Any(n => AddressOf(n) == host))
            return PingResult.Alive;
        await Task.Delay(timeout, time, cancellationToken);
        return PingResult.Silent;
    }

    public Task ConfigureAsync(ImmutableArray<VirtualIp> addresses, TimeSpan lifetime, CancellationToken cancellationToken)
    {
        Assert.Equal(AddressAssignments.AddressLifetime, lifetime);
        Holds++;
        if (KernelFault is { } fault)
            throw fault;
        Held = [.. addresses.Select(a => a.Address)];
        return Task.CompletedTask;
    }

    public Task RenewAsync(TimeSpan lifetime, CancellationToken cancellationToken) =>
        ConfigureAsync([.. Held.Select(a => new VirtualIp(a))], lifetime, cancellationToken);

    public Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken) => KernelFault is { } fault ? throw fault : Task.FromResult(Held);

    private TimeSpan? OvsDowntime() => _switchLostAt is { } lostAt ? time.GetElapsedTime(lostAt) : null;

    private async Task StartAsync(string[] nodes, IVirtualIpAnnouncer[] others)
    {
        var loggers = NullLoggerFactory.Instance;
        var fold = await FoldAsync(nodes.Where(n => n != Self));
        Decide(new AddressAssignments.Command.Sync(ImmutableSortedDictionary<IpAddress, ImmutableArray<NodeName>?>.Empty,
            nodes.ToImmutableSortedDictionary(n => new NodeName(n), _ => (string?)null)));
        Hear();
        Watch = new AddressWatch(new NodeName(Self), this, this, OvsDowntime, fold, time, loggers.CreateLogger<AddressWatch>());
        _running = new VirtualIpSpeaker(new NodeName(Self), this, [new Layer2Announcer(this), .. others], Watch, Queues, loggers).RunAsync(_life.Token);
        // Everybody has answered once.
        Place("192.0.2.1", nodes[^1]);
        await PassAsync(1);
    }

    private static async Task<NodeProjection> FoldAsync(IEnumerable<string> peers)
    {
        var (journal, clock) = (new MemoryJournal(), new HlcClock(TimeProvider.System, default));
        foreach (var peer in peers)
        {
            var (stream, e) = (Tunnel.Id(new NodeName(peer)), new TunnelEvent.TunnelOpened(new NodeName(peer), $"uid-{peer}", [AddressOf(peer)], []));
            var envelope = new EventEnvelope
            {
                Stream = stream, SequenceNr = 1, CommitId = new CommitId(peer, 1, 1), Hlc = new Hlc(1, 0), WallTime = default,
                Manifest = NodeEvents.Catalog.ManifestOf(e), Correlation = CorrelationId.None, Crc32C = 0, Payload = NodeEvents.Catalog.Encode(e), Event = e,
            };
            ImmutableArray<InternedText> texts = [.. e.Texts.Select(t => new InternedText(t.Id, t.Text))];
            Assert.IsType<AppendOutcome.Appended>(
                await journal.AppendAsync(new Append(stream, 0, [envelope.WithChecksum()], Durability.Process, texts), default));
        }
        var fold = new NodeProjection(journal, NodeEvents.Catalog, clock);
        await fold.LoadAsync(default);
        return fold;
    }

    private static IpAddress AddressOf(string node) => IpAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"172.30.0.{node[0] - 'a' + 1}"));

    private IEnumerable<string> Decide(AddressAssignments.Command command)
    {
        var accepted = Assert.IsType<Decision.Accepted>(Entity.Decide(Stored, command, time.GetUtcNow()));
        Stored = accepted.Events.Aggregate(Stored, Entity.Evolve);
        return accepted.Events.Select(e => e.Describe());
    }

    private void Hear()
    {
        if (ReferenceEquals(State, Stored))
            return;
        State = Stored;
        Changes.Raise();
    }
}
