using Fabric.Cluster;
using Fabric.Entities;
using Fabric.History.Tests;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>One node of a <see cref="MadeUpCluster"/>: its day, event by event.</summary>
internal sealed class MadeUpNode : IAsyncDisposable
{
    private const int EventsOfPod = 15;
    private const int EventsOfStart = 30;

    private static readonly PersistenceId s_bridge = Bridge.Id("br-fabric");
    private static readonly PersistenceId s_flows = FlowRecorder.Id("br-fabric");
    private static readonly PersistenceId s_pool = AddressPool.Id("pods", isV6: false);

    private readonly MadeUpCluster _cluster;
    private readonly int _number;
    private readonly Random _random;
    private readonly WrittenJournal _journal;
    private readonly NodePolicies _policies = new();
    private readonly MadeUpPod?[] _places;
    private DateTimeOffset _now = MadeUpCluster.Start;
    private int _lastPod;
    private long _lastPolicies;

    public MadeUpNode(MadeUpCluster cluster, int number, string folder)
    {
        (_cluster, _number, Folder) = (cluster, number, folder);
        _random = new Random(number);
        _places = new MadeUpPod?[cluster.PodsOfNode];
        _journal = new WrittenJournal(Name, Path.Combine(folder, "journal.db"));
    }

    public string Folder { get; }

    public NodeName Name => MadeUpCluster.NameOf(_number);

    /// <summary>All pods that were ever here.</summary>
    public List<MadeUpPod> Pods { get; } = [];

    public long Events { get; private set; }

    private PersistenceId Life => AgentLifecycle.Id(Name);

    public async Task LiveAsync()
    {
        foreach (var (at, happen) in Day().OrderBy(e => e.At).ToList())
        {
            _now = at > _now ? at : _now;
            await happen();
        }
        Events = _journal.State.Ordering;
    }

    public ValueTask DisposeAsync() => _journal.DisposeAsync();

    private IEnumerable<(DateTimeOffset At, Func<Task> Happen)> Day()
    {
        var start = MadeUpCluster.Start;
        yield return (start, BeginAsync);
        foreach (var later in _cluster.Happened().Where(e => e.Hlc.Time >= start.AddHours(1)))
            yield return (later.Hlc.Time, () => HappenAsync(ClusterObserver.Id(later.Source), later));
        var places = _cluster.PodsOfNode;
        for (var place = 0; place < places; place++)
        {
            var here = place;
            yield return (start.AddMinutes(1 + 10.0 * place / places), () => AttachAsync(here));
        }
        // The rest are pods in others' places, most of them during the day.
        var rest = (_cluster.EventsOfNode - _cluster.Happened().Count * 5 / 4 - EventsOfStart) / EventsOfPod - places / 2;
        for (var i = 0; i <= rest; i++)
        {
            var place = _random.Next(places);
            yield return (start.AddHours(1 + 11.5 * (_random.NextDouble() + _random.NextDouble())), () => ReplaceAsync(place));
        }
        yield return (MadeUpCluster.Outage, () => ChangePolicyAsync(MadeUpCluster.OutageIn, 5433));
        yield return (MadeUpCluster.Repair, () => ChangePolicyAsync(MadeUpCluster.OutageIn, 5432));
        if (MadeUpCluster.IsAwayOnce(_number))
            yield return (MadeUpCluster.AwayAt(_number).AddMinutes(4), RestartAsync);
        if (_number % 25 == 3)
            yield return (start.AddHours(10).AddMinutes(_number), LoseSwitchAsync);
        if (_number % 40 == 7)
            yield return (start.AddHours(16).AddMinutes(_number), FindDriftAsync);
    }

    private async Task BeginAsync()
    {
        var block = MadeUpCluster.PodCidrOf(_number);
        var started = await HappenAsync(Life, new NodeEvent.AgentStarted(Name, MadeUpCluster.UidOf(_number), 1, "0.1.0", "boot-1", true));
        await HappenAsync(Life, new NodeEvent.PodCidrsAdopted([block]), started);
        await HappenAsync(s_pool, new PoolEvent.PoolOpened(block, PoolBlock.ReservedInPodCidr), started);
        var configured = await HappenAsync(s_bridge, new BridgeEvent.BridgeConfigured("br-fabric", "system", 1, new InterfaceName("fabric-gw"),
            MacAddress.Parse("0a:fa:b0:00:00:02"), new OfPort(2), new InterfaceName("fabric-tunnel"), new OfPort(1), OverlayKind.Geneve, 6081, new Vni(7000),
            1450, NodeNetworks.DefaultZone, [Cidr.Parse("10.244.0.0/16")], [block], [MadeUpCluster.VtepOf(_number)]), started);
        await _journal.ProgramAsync(Next(), configured);
        await FollowAsync();
        foreach (var ns in MadeUpCluster.Namespaces)
            _policies.Set(MadeUpCluster.PolicyOf(ns, 5432));
        await SettlePoliciesAsync("all policies were read", change => change with { HasSynced = true, ClusterHasPolicies = true });
    }

    private async Task FollowAsync()
    {
        var membership = new Membership();
        var (members, last, copies) = (membership.Initial, 0L, 0L);
        foreach (var e in _cluster.Happened().TakeWhile(e => e.Hlc.Time < MadeUpCluster.Start.AddHours(1)))
        {
            _now = e.Hlc.Time > _now ? e.Hlc.Time : _now;
            var copied = await HappenAsync(ClusterObserver.Id(e.Source), e);
            ClusterEvents.Catalog.TryDecode(e.Manifest, System.Runtime.InteropServices.JsonMarshal.GetRawUtf8Value(e.Payload), out var known);
            if (known is MembershipEvent member)
                (members, last, copies) = (membership.Evolve(members, member), e.SequenceNr, copies + 1);
            if (known is not MeshEvent.VtepJoined peer || peer.Node == Name)
                continue;
            var opened = await HappenAsync(Tunnel.Id(peer.Node), new TunnelEvent.TunnelOpened(peer.Node, peer.NodeUid, peer.Vteps, peer.PodCidrs), copied);
            // Nodes that join together share bundles of flows.
            if (peer.PodCidrsSequenceNr % 20 == 0 || peer.PodCidrsSequenceNr == _cluster.Nodes.Last())
                await _journal.ProgramAsync(Next(), opened);
        }
        var state = _journal.State;
        await _journal.SaveSnapshotAsync(FollowedStreams.Membership.ToSnapshot(
            new(Membership.Id("default"), last, copies, members), state.Ordering, state.Hlc));
    }

    private async Task AttachAsync(int place)
    {
        var pod = _places[place] = MadeUpPod.Make(_number, place, ++_lastPod, _random, _now);
        Pods.Add(pod);
        var port = Port.Id(pod.Attachment);
        var requested = await HappenAsync(port, new PortEvent.AttachmentRequested(pod.Attachment, new NetworkName("pods"), "d1",
            new SandboxRef($"/var/run/netns/cni-{pod.Request}", 4, (ulong)pod.OfPort.Value), HostInterfaceName.Of(pod.Attachment),
            MacAddress.LocallyAdministered(pod.OfPort.Value), 1450, pod.Ref, s_bridge, [s_pool], [], null, [], [], 1, "boot-1"), null, pod);
        await HappenAsync(s_pool, new PoolEvent.AddressAllocated(pod.Attachment, pod.Address, false), requested, pod);
        await HappenAsync(s_bridge, new BridgeEvent.OfPortTaken(pod.Attachment, pod.OfPort, false), requested, pod);
        var gateway = MadeUpCluster.PodCidrOf(_number).At(1);
        await HappenAsync(port, new PortEvent.AddressAssigned(s_pool, new AddressPrefix(pod.Address, 24), gateway), requested, pod);
        var complete = await HappenAsync(port, new PortEvent.OfPortAssigned(pod.OfPort), requested, pod);
        _policies.SetPod(new PodInfo(pod.Ref.Namespace, pod.Ref.Name, pod.Labels, [pod.Address], []));
        await SettlePoliciesAsync($"Pod {pod.Ref} was created");
        await _journal.ProgramAsync(Next(), complete, pod.Request);
        await HappenAsync(port, new PortEvent.AttachmentReady(1, 11, MacAddress.Parse("0a:00:00:00:00:0b"), 2,
            MacAddress.LocallyAdministered(pod.OfPort.Value), pod.OfPort, pod.Request, _now, _now), complete, pod);
    }

    private async Task DetachAsync(MadeUpPod pod)
    {
        pod.Until = _now;
        var port = Port.Id(pod.Attachment);
        var asked = await HappenAsync(port, new PortEvent.DetachRequested(2, "CNI DEL"), null, pod);
        await _journal.ProgramAsync(Next(), asked, pod.Request);
        var removed = await HappenAsync(port, new PortEvent.PortUnplumbed(2), asked, pod);
        await HappenAsync(s_bridge, new BridgeEvent.OfPortFreed(pod.Attachment, pod.OfPort, _now), removed, pod);
        await HappenAsync(s_pool, new PoolEvent.AddressReleased(pod.Attachment, pod.Address, _now), removed, pod);
        await HappenAsync(port, new PortEvent.AllocationReleased(s_bridge), removed, pod);
        await HappenAsync(port, new PortEvent.AllocationReleased(s_pool), removed, pod);
        await HappenAsync(port, new PortEvent.Detached(2), removed, pod);
        _policies.RemovePod(pod.Ref.Namespace, pod.Ref.Name);
        await SettlePoliciesAsync($"Pod {pod.Ref} was deleted");
    }

    private async Task ReplaceAsync(int place)
    {
        var old = _places[place]!;
        await AttachAsync(place);
        _now = _now.AddSeconds(2);
        await DetachAsync(old);
    }

    private async Task ChangePolicyAsync(string ns, int port)
    {
        _policies.Set(MadeUpCluster.PolicyOf(ns, port));
        await SettlePoliciesAsync($"NetworkPolicy {ns}/db changed");
    }

    private async Task SettlePoliciesAsync(string because, Func<PoliciesChanged, PoliciesChanged>? also = null)
    {
        var change = _policies.ChangeFrom(_journal.State.Policies, because);
        change = also?.Invoke(change) ?? change;
        if (change.IsEmpty)
            return;
        var stream = PoliciesChanged.Stream(Name);
        var changed = await HappenAsync(ClusterObserver.Id(stream), change with { Source = stream, SequenceNr = ++_lastPolicies });
        await _journal.ProgramAsync(Next(), changed);
    }

    private async Task RestartAsync()
    {
        var started = await HappenAsync(Life, new NodeEvent.AgentStarted(Name, MadeUpCluster.UidOf(_number), 2, "0.1.0", "boot-1", false));
        await HappenAsync(s_flows, new FlowEvent.FlowsReprogrammed(_journal.State.Flows.Programmed.Count, "", "the agent has started", _now, _now), started);
    }

    private async Task LoseSwitchAsync()
    {
        var lost = await HappenAsync(Life, new NodeEvent.SwitchLost("the connection to Open vSwitch was lost"));
        _now = _now.AddSeconds(3);
        var flows = _journal.State.Flows.Programmed.Count;
        await HappenAsync(s_flows, new FlowEvent.FlowsReprogrammed(flows, "", "the connection to Open vSwitch was lost", _now, _now), lost);
        await HappenAsync(Life, new NodeEvent.SwitchRecovered(_cluster.PodsOfNode, flows, TimeSpan.FromSeconds(3)), lost);
    }

    private async Task FindDriftAsync()
    {
        var flow = $"table=110, priority=999,ip,nw_dst={_places[0]!.Address} actions=drop";
        await HappenAsync(s_flows, new FlowEvent.DriftFound(1, [flow], 0, [], Repaired: false));
        _now = _now.AddMinutes(12);
        await HappenAsync(s_flows, new FlowEvent.DriftFound(0, [], 0, [], Repaired: false));
    }

    private DateTimeOffset Next() => _now = _now.AddMilliseconds(1);

    private Task<Causation> HappenAsync(PersistenceId stream, IEvent e, Causation? cause = null, MadeUpPod? pod = null) =>
        _journal.HappenAsync(stream, Next(), e, cause, pod?.Request, e is PortEvent.AttachmentRequested ? pod?.Ref.ToObjectRef() : null);
}
