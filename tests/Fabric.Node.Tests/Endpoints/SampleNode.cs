using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.VirtualIps;
using OfPort = Fabric.Messages.OfPort;

namespace Fabric.Node.Tests;

/// <summary>A node with a short past: two pods, one of them without a name, one peer. Every time in it is fixed.</summary>
public sealed class SampleNode(INodeJournal journal) : INodeView, IClusterOperations
{
    public static readonly DateTimeOffset Start = new(2026, 5, 4, 3, 2, 1, TimeSpan.Zero);

    public static readonly AttachmentId Web = AttachmentId.Parse(
        "4f1d3f3b0c5e4b8a9d2c7e6f5a4b3c2d1e0f9a8b7c6d5e4f3a2b1c0d9e8f7a6b/eth0");

    public static readonly AttachmentId Nameless = AttachmentId.Parse("c0ffee/eth0");

    private static readonly NodeName Name = new("node-a");
    private static readonly PersistenceId BridgeId = Bridge.Id("fab0");
    private static readonly PersistenceId Pool = AddressPool.Id("pods", isV6: false);

    private readonly Dictionary<PersistenceId, long> _heads = [];
    private long _counter;

    public INodeJournal Journal { get; } = journal;

    public NodeState State { get; private set; } = NodeState.Initial;

    public Readiness Readiness { get; set; } = Readiness.Ready;

    public ChangeSignal ClusterChanges { get; } = new();

    /// <summary>What node-b is.</summary>
    public MemberState SecondState { get; set; } = MemberState.Unreachable;

    public UpgradeStatus? Upgrade { get; set; } = new(FormatLevel.First, IsFinal: false, ["node-b (unreachable)"], TimeSpan.FromHours(72), null);

    /// <summary>What BFD says.</summary>
    public ImmutableSortedDictionary<NodeName, BfdStatus> Paths { get; private set; } = ImmutableSortedDictionary<NodeName, BfdStatus>.Empty;

    public void WatchesPath(string state)
    {
        var peer = State.Tunnels.Keys.Single();
        Paths = Paths.SetItem(peer, new BfdStatus(peer, state, "Control Detection Time Expired"));
    }

    /// <summary>What operators have asked the cluster for.</summary>
    public List<string> Operations { get; } = [];

    public OperationOutcome Outcome { get; set; } = new OperationOutcome.Done("it is done");

    public Task<OperationOutcome> DrainAsync(NodeName node, bool isDrained, CancellationToken cancellationToken) =>
        Operated($"{(isDrained ? "drain" : "undrain")} {node}");

    public Task<OperationOutcome> RemoveAsync(NodeName node, string? uid, bool isForced, CancellationToken cancellationToken) =>
        Operated($"remove {node}, uid {uid ?? "any"}{(isForced ? ", by force" : "")}");

    public Task<OperationOutcome> FinalizeUpgradeAsync(CancellationToken cancellationToken) => Operated("finalize the upgrade");

    public Task<OperationOutcome> AddCidrAsync(ClusterCidr range, CancellationToken cancellationToken) => Operated($"add {range}");

    public Task<OperationOutcome> CreateNetworkAsync(
        NetworkName network, Vni? vni, ImmutableArray<NetworkSubnet> subnets, bool isRouted, CancellationToken cancellationToken) =>
        Operated($"create {network}, VNI {vni?.ToString() ?? "any"}, {string.Join("; ", subnets)}{(isRouted ? ", routed" : "")}");

    public Task<OperationOutcome> DeleteNetworkAsync(NetworkName network, CancellationToken cancellationToken) =>
        Operated($"delete {network}");

    private Task<OperationOutcome> Operated(string what)
    {
        Operations.Add(what);
        return Task.FromResult(Outcome);
    }

    public AgentStatus Read() => new(
        Start.AddSeconds(75),
        new AgentIdentity(Name, "5ad1ca3e", 7, "0.1.0", Start),
        Readiness, State, true, true, "3.1.0", State.Ordering - 1, [.. Plan], Paths, Actors, 3,
        new ClusterStatus("sqlite:/var/lib/fabric/cluster.db", true, Start.AddSeconds(74.5), new NodeName("node-b"), false,
        [
            Member("node-a", 1, MemberState.Up, "its lease is renewed", 1),
            Member("node-b", 2, SecondState, "its lease ran out", 60),
        ], [new ClusterCidrUsage(new ClusterCidr(Cidr.Parse("10.244.0.0/16"), 24), 256, 2, 1)], [], [])
        {
            Networks = [Blue], Upgrade = Upgrade,
        });

    private static ImmutableArray<EntityStatus> Actors { get; } =
    [
        new(Bridge.Id("fab0"), "/user/entities/bridge:fab0", true, 3, 0, 0, null, null),
        new(Port.Id(AttachmentId.Parse("4f1d3f3b0c5e/eth0")), "/user/entities/port:4f1d3f3b0c5e:eth0", true, 5, 2, 1,
            new EntityFailure(Start.AddSeconds(12), "no such stage"), null),
        new(Tunnel.Id(new NodeName("node-b"), null), "/user/entities/tunnel:node-b", false, 2, 0, 3,
            new EntityFailure(Start.AddSeconds(14), "its VTEP is unknown"), "tunnel/node-b failed: its VTEP is unknown"),
    ];

    /// <summary>Two Services have addresses, and a third one has just given its own back.</summary>
    internal static ClusterAddresses.State Addresses { get; } = new ClusterAddressEvent[]
    {
        new ClusterAddressEvent.AddressPoolSet("public", [AddressRange.Parse("192.0.2.65-192.0.2.94")]),
        new ClusterAddressEvent.VirtualIpAllocated(IpAddress.Parse("192.0.2.65"), "public", Service("shop", "web"), Start.AddSeconds(1)),
        new ClusterAddressEvent.VirtualIpAllocated(IpAddress.Parse("192.0.2.66"), "public", Service("shop", "old"), Start.AddSeconds(1)),
        new ClusterAddressEvent.VirtualIpAllocated(IpAddress.Parse("192.0.2.67"), "public", Service("mail", "smtp"), Start.AddSeconds(2)),
        new ClusterAddressEvent.VirtualIpReleased(IpAddress.Parse("192.0.2.66"), Service("shop", "old"), "it is gone", Start.AddSeconds(57)),
    }.Aggregate(new ClusterAddresses().Initial, new ClusterAddresses().Evolve);

    /// <summary>One address has moved, because its node failed. Another one is at no node: its Service has no endpoint.</summary>
    internal static AddressAssignments.State Places { get; } = new AssignmentEvent[]
    {
        new AssignmentEvent.AddressNodesChanged([new NodeName("node-a"), new NodeName("node-b")], [new IneligibleNode(new NodeName("node-c"), "it is drained")],
            []),
        new AssignmentEvent.AddressNodeFailed(new NodeName("node-b"), "its machine has not answered node node-a for 2.6 s", Start.AddSeconds(60)),
        new AssignmentEvent.AddressesAssigned([new AssignedAddress(IpAddress.Parse("192.0.2.65"), new NodeName("node-a"))],
            "node node-b can't: its machine has not answered node node-a for 2.6 s", Start.AddSeconds(60)),
        new AssignmentEvent.AddressesAssigned([new AssignedAddress(IpAddress.Parse("192.0.2.67"), null, [])],
            "its Service has externalTrafficPolicy Local, and no eligible node has an endpoint", Start.AddSeconds(2)),
    }.Aggregate(new AddressAssignments().Initial, new AddressAssignments().Evolve);

    private static AddressOwner Service(string ns, string name) => new("Service", ns, name, $"uid-{name}");

    private static VirtualNetworks.Network Blue { get; } = new(
        new NetworkName("blue"), new Vni(4096),
        [
            new NetworkSubnet(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [Cidr.Parse("10.9.0.250/32")], 26),
            new NetworkSubnet(Cidr.Parse("fd09::/64"), IpAddress.Parse("fd09::1"), [], 120),
        ],
        ImmutableSortedDictionary<string, VirtualNetworks.NodeAllocation>.Empty.Add("uid-node-b", new VirtualNetworks.NodeAllocation(
            new NodeName("node-b"), "uid-node-b", [Cidr.Parse("10.9.0.0/26"), Cidr.Parse("fd09::/120")])),
        ImmutableSortedDictionary<Cidr, BlockRelease>.Empty,
        ImmutableSortedDictionary<IpAddress, VirtualNetworks.Claim>.Empty.Add(IpAddress.Parse("10.9.0.200"), new VirtualNetworks.Claim(
            Name, "5ad1ca3e", Nameless)));

    public async Task LiveAsync()
    {
        var cidr = Cidr.Parse("10.244.1.0/24");
        await HappenAsync(AgentLifecycle.Id(Name), "-", 0, new NodeEvent.AgentStarted(Name, "5ad1ca3e", 7, "0.1.0", "boot-1", true));
        await HappenAsync(BridgeId, "-", 3, new BridgeEvent.BridgeConfigured("fab0", "system", 1, new InterfaceName("fabgw0"),
            MacAddress.Parse("0a:fa:b0:00:00:02"), new OfPort(2), new InterfaceName("fabtun0"), new OfPort(1), OverlayKind.Geneve, 6081,
            new Vni(7), 1450, 64000, [Cidr.Parse("10.244.0.0/16")], [cidr], [IpAddress.Parse("192.0.2.10")]));
        await HappenAsync(AgentLifecycle.Id(Name), "-", 5, new NodeEvent.PodCidrsAdopted([cidr]));
        await HappenAsync(Pool, "-", 6, new PoolEvent.PoolOpened(cidr, PoolBlock.ReservedInPodCidr));
        await AttachAsync(Web, new PodRef("default", "web-0", "0b9a"), "10.244.1.3", 64, "r1", 1000);
        await AttachAsync(Nameless, null, "10.244.1.4", 65, "r2", 2000);
        await HappenAsync(Tunnel.Id(new NodeName("node-b")), "-", 3000, new TunnelEvent.TunnelOpened(new NodeName("node-b"), "77aa",
            [IpAddress.Parse("192.0.2.11")], [Cidr.Parse("10.244.2.0/24")]));
        await HappenAsync(Port.Id(Nameless), "r3", 60_000, new PortEvent.DetachRequested(2, "CNI DEL"));
    }

    /// <summary>Records that its flows are on the bridge.</summary>
    public Task ProgramAsync(int afterMs) => HappenAsync(FlowRecorder.Id("fab0"), "-", afterMs, new FlowEvent.FlowsChanged(
        [], [.. Plan.Select(f => f.Text.Id)], "bridge/fab0", Start.AddMilliseconds(afterMs - 1), Start.AddMilliseconds(afterMs))
    {
        Texts = [.. Plan.Select(f => (f.Text.Id, f.Text.Text))],
    });

    /// <summary>One event, committed and folded.</summary>
    public async Task HappenAsync(PersistenceId stream, string correlation, int afterMs, IEvent e)
    {
        var head = _heads.GetValueOrDefault(stream);
        var at = Start.AddMilliseconds(afterMs);
        var envelope = new EventEnvelope
        {
            Stream = stream,
            SequenceNr = head + 1,
            CommitId = new CommitId("node-a", 7, ++_counter),
            Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0),
            WallTime = at,
            Manifest = NodeEvents.Catalog.ManifestOf(e),
            Correlation = new CorrelationId(correlation),
            Crc32C = 0,
            Payload = NodeEvents.Catalog.Encode(e),
        }.WithChecksum();
        var outcome = await Journal.AppendAsync(
            new Append(stream, head, [envelope], Durability.Process,
            [.. e is IInterningEvent interning ? interning.Texts.Select(t => new InternedText(t.Id, t.Text)) : []]), CancellationToken.None);
        Assert.IsType<AppendOutcome.Appended>(outcome);
        _heads[stream] = head + 1;
        State = State.Apply(envelope with { Ordering = Journal.LastOrdering }, e);
    }

    private static ImmutableArray<PlannedFlow> Plan { get; } =
    [
        Planned(BridgeId, FlowKind.Bridge, 0, 0, Match.Any, ActionList.Drop),
        Planned(Port.Id(Web), FlowKind.Pod, 10, 200, Match.Any.InPort(new Fabric.Ovs.OpenFlow.OfPort(64)).Ip(),
            ActionList.Create([FlowAction.Resubmit(20)])),
    ];

    private static PlannedFlow Planned(
        PersistenceId owner, FlowKind kind, byte table, ushort priority, Match match, ActionList actions) => PlannedFlow.Of(new Flow
    {
        Table = table, Priority = priority, Cookie = new Cookie(kind, (ulong)CookieCause.Of(owner).Id).Value, Match = match, Actions = actions,
    });

    private static MemberView Member(string name, int number, MemberState state, string reason, int afterSeconds) => new(
        new NodeName(name), state, Start.AddSeconds(afterSeconds), reason, 7, $"uid-{name}", [IpAddress.Parse($"192.0.2.1{number - 1}")],
        "0.1.0", [Cidr.Parse($"10.244.{number}.0/24")], false, false);

    private async Task AttachAsync(AttachmentId attachment, PodRef? pod, string address, ushort ofPort, string correlation, int at)
    {
        var stream = Port.Id(attachment);
        var ip = IpAddress.Parse(address);
        var number = new OfPort(ofPort);
        var mac = MacAddress.LocallyAdministered(ofPort);
        await HappenAsync(stream, correlation, at, new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "d1",
            new SandboxRef("/run/netns/x", 4, ofPort), new InterfaceName($"fab{ofPort:x8}"), mac, 1450, pod, BridgeId, [Pool], [],
            null, [], [], 1, "boot-1"));
        await HappenAsync(Pool, correlation, at + 1, new PoolEvent.AddressAllocated(attachment, ip, false));
        await HappenAsync(BridgeId, correlation, at + 1, new BridgeEvent.OfPortTaken(attachment, number, false));
        await HappenAsync(stream, correlation, at + 2, new PortEvent.AddressAssigned(
            Pool, new AddressPrefix(ip, 24), IpAddress.Parse("10.244.1.1")));
        await HappenAsync(stream, correlation, at + 2, new PortEvent.OfPortAssigned(number));
        await HappenAsync(stream, correlation, at + 9, new PortEvent.AttachmentReady(
            1, 11, MacAddress.Parse("0a:00:00:00:00:0b"), 2, mac, number, "5f0e"));
    }
}
