using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.CniServer;
using Fabric.Node.Compatibility.OvsCni;
using Fabric.Node.Endpoints;
using Fabric.Node.Options;

namespace Fabric.Node.Agent;

/// <summary>
/// The node's control plane: entities, fold, reconciler, recovery, CNI service. It is given the kernel, Open vSwitch, journal and clock that it
/// drives, so the simulation runs this very class.
/// </summary>
/// <remarks>Made and used on one event loop.</remarks>
public sealed partial class NodeCore : IDisposable
{
    private static readonly TimeSpan OrphanCheckInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CompactionInterval = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan WarmInterval = TimeSpan.FromMinutes(4);

    private static readonly TimeSpan JournalProbeInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MeshWithin = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan StartWithin = TimeSpan.FromSeconds(1);

    private readonly NodeParameters _node;
    private readonly INodeJournal _journal;
    private readonly IKernel _kernel;
    private readonly TimeProvider _time;
    private readonly AgentLog _log;
    private readonly long _incarnation;
    private readonly UserPortPolicies _userPortPolicies;
    private readonly Recovery _recovery;
    private readonly Rebuild _rebuild;
    private readonly DetachWithoutJournal _withoutJournal;
    private readonly JournalHealth _health = new();
    private readonly StoreContact _store;
    private readonly Func<bool>? _isBootConfirmed;
    private ClusterLink? _cluster;

    /// <param name="fold">What <see cref="ReadAsync"/> has read.</param>
    /// <param name="isBootConfirmed">
    /// Whether the store has confirmed this node's blocks since the machine booted. If null, the journal alone decides; it can't tell whether an
    /// earlier agent of this boot died before the confirmation.
    /// </param>
    /// <param name="metrics">Null: nothing is counted.</param>
    public NodeCore(NodeParameters node, long incarnation, NodeFold fold, IKernel kernel, ISwitch ovs, IUserBridges userBridges,
        TimeProvider time, AgentLog log, Func<bool>? isBootConfirmed = null, NodeMetrics? metrics = null)
    {
        _node = node;
        _incarnation = incarnation;
        _journal = fold.Journal;
        _kernel = kernel;
        _time = time;
        _log = log;
        _isBootConfirmed = isBootConfirmed;
        _store = new StoreContact(time, log);
        Reports = new AgentReports(log, _health, metrics);
        Fold = fold;
        Host = new EntityHost(
            new HostOptions
            {
                Writer = node.Options.NodeName.Value, Incarnation = incarnation, SnapshotEvery = node.SnapshotEvery,
                Level = () => fold.Journal.Level,
            },
            NodeEvents.Catalog, fold.Clock, time, Reports);
        Register();
        Flows = new FlowPlan { NodePortCidrs = node.Options.NodePortCidrs, NotMasqueraded = node.Options.NoMasqueradeCidrs };
        Reconciler = new Reconciler(ovs, Fold, Flows, Host, time, Reports)
        {
            RepairsDrift = node.Options.RepairsDrift,
            AuditInterval = node.Options.AuditInterval,
            WatchesPaths = node.Options.UsesBfd,
            LogsDrops = node.Options.LoggedDrops != LoggedDrops.Off,
        };
        Gateway = new GatewayKeeper(kernel, Fold, Reconciler, node.Options.NoMasqueradeCidrs, node.Options.ServiceCidrs,
            node.Options.NodePortCidrs, time, log) { MinConntrackEntries = node.Options.MinConntrackEntries };
        Links = new LinkKeeper(kernel, Fold, Host, time, log);
        UserBridges = new UserBridgeKeeper(userBridges, Fold, Host, time, log);
        _userPortPolicies = new UserPortPolicies(kernel, Fold, time, log);
        var links = new PodLinkTurns(kernel);
        var plumbing = new Plumbing(Fold, Sandboxes, links, Host, time, Reports);
        Host.Driver = new UserBridgePlumber(kernel, plumbing, links, userBridges, _userPortPolicies, Fold, Sandboxes, time,
            new PortPlumber(kernel, plumbing, links, Reconciler, Gateway, Sandboxes, Host, time, Reports));
        Networks = new NetworkKeeper(node, Fold, Host, () => _journal.LastOrdering, time, log);
        _recovery = new Recovery(Fold, Host, kernel, Reconciler, log);
        Standing = new ClusterStanding(node, Host, Fold, time);
        PodCidrs = new PodCidrKeeper(node, Fold, Host, Standing, Networks, log);
        Readiness = new AgentReadiness(Fold, Reconciler, Gateway, Standing, _store, _health, node);
        _withoutJournal = new DetachWithoutJournal(Fold, Reconciler, kernel, Sandboxes, Host, _health, time, log);
        _rebuild = new Rebuild(ovs, userBridges, kernel, Host, node, time, log);
        OvsCalls = new OvsCalls(Host, Fold, userBridges, UserBridges, kernel, Links, Settings, Readiness.OnUserBridges, time, log);
        Cni = new CniService(
            Host, Fold, Reconciler, ovs, kernel, Sandboxes, _withoutJournal, Settings, Readiness.Now, Networks, Links, Gateway, OvsCalls, time)
        {
            OtherPlugins = [new OvsMirrorCalls(Host, Fold, userBridges, UserBridges, () => OvsCalls.Cache)],
        };
        Fold.Changed += _health.Written;
        Fold.Changed += Reconciler.Wake;
        Fold.Changed += Gateway.Wake;
        // The gateway device is a port of Open vSwitch, which may have made it anew.
        Reconciler.Resynchronised += Gateway.Repeat;
        Reconciler.Resynchronised += WarmNeighbours;
        Reports.ClockWasSet += by => RecordLife(new NodeEvent.ClockStepped(by));
        // The record stream keeps trying, and its first success tells everybody that the disk answers again.
        _health.Failed += reason => RecordLife(new NodeEvent.JournalUnwritable(reason));
        _health.Recovered += _withoutJournal.JournalAnswers;
        _health.Failed += _ => metrics?.JournalIsWritable(false);
        _health.Recovered += () => metrics?.JournalIsWritable(true);
    }

    /// <summary>Raised on the loop when links, addresses or routes of this machine may have changed.</summary>
    public event Action? HostNetworkChanged;

    /// <summary>Receives what an operator should see.</summary>
    public AgentReports Reports { get; }

    public EntityHost Host { get; }

    public NodeFold Fold { get; }

    /// <summary>The flows that <see cref="Reconciler"/> brings to the bridge.</summary>
    public FlowPlan Flows { get; }

    public Reconciler Reconciler { get; }

    public GatewayKeeper Gateway { get; }

    /// <summary>The hosts' ends of pods' links.</summary>
    public LinkKeeper Links { get; }

    /// <summary>What the cluster says of this node.</summary>
    public ClusterStanding Standing { get; }

    public Sandboxes Sandboxes { get; } = new();

    public PodCidrKeeper PodCidrs { get; }

    /// <summary>The virtual networks that this node's pods are on.</summary>
    public NetworkKeeper Networks { get; }

    public AgentReadiness Readiness { get; }

    public CniService Cni { get; }

    /// <summary>The part of <see cref="Cni"/> for ovs-cni's users.</summary>
    public OvsCalls OvsCalls { get; }

    /// <summary>Pods' ports on bridges that are not Fabric's.</summary>
    public UserBridgeKeeper UserBridges { get; }

    /// <summary>Reads the journal, once: everything else goes by what is in it.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    /// <exception cref="AgentException">The journal holds an event that only a newer version knows.</exception>
    public static async Task<NodeFold> ReadAsync(INodeJournal journal, TimeProvider time, CancellationToken cancellationToken)
    {
        var fold = new NodeFold(journal, NodeEvents.Catalog, new HlcClock(time, default));
        await fold.LoadAsync(cancellationToken);
        return fold.StoppedAt is { } stop ? throw new AgentException($"{stop}; install the version that wrote it, or a newer one") : fold;
    }

    /// <summary>This node's side of the cluster. Run it beside <see cref="RunAsync"/>, once that has recovered.</summary>
    /// <param name="kubernetes">Null outside Kubernetes.</param>
    /// <param name="placement">Where the cluster of agents wants the singletons; null without it.</param>
    /// <param name="heard">Whose agents that cluster hears of; null without it.</param>
    public ClusterLink LinkTo(ClusterAccess access, ClusterFeatures features, IKubernetesPart? kubernetes,
        SingletonPlacement? placement = null, HeardAgents? heard = null) =>
        _cluster = new ClusterLink(access, _node, new NodeInCluster(Host, Fold, _store, Standing, PodCidrs, Networks), _incarnation,
            features, kubernetes, () =>
            {
                Readiness.NeedsConfirmation = false;
                access.ConfirmBoot();
            }, _time, _log)
        {
            Placement = placement,
            Heard = heard,
        };

    /// <summary>Recovers, then keeps everything in step until cancelled.</summary>
    /// <param name="replaced">The event that tells of a replaced journal; null if the journal was not replaced.</param>
    /// <param name="recovered">Called once recovery no longer holds ADD up.</param>
    public async Task RunAsync(NodeEvent.JournalReplaced? replaced, Action recovered, CancellationToken cancellationToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // A node that has never run needs no confirmation: it gets its blocks from the store anyway.
        var isKnown = Fold.State.Agent is not null;
        var newBoot = Fold.State.Agent is { } before && before.BootId != _node.BootId;
        var folding = Fold.RunAsync(term.Token);
        var started = await RecordStartAsync(newBoot, term.Token);
        Readiness.NeedsConfirmation = isKnown && !(_isBootConfirmed?.Invoke() ?? !newBoot);
        if (replaced is not null)
        {
            RecordLife(replaced);
            await _rebuild.RunAsync(term.Token);
            await Fold.WhenFoldedAsync(_journal.LastOrdering, term.Token);
        }
        await _recovery.RunAsync(_node.BootId, started, term.Token);
        // The journal's blocks hold until the cluster says otherwise, so pods can be attached while the store is away.
        if (!Fold.State.PodCidrs.IsEmpty)
            await PodCidrs.AdoptAsync(Fold.State.PodCidrs, CorrelationId.None, started);
        Readiness.HasRecovered = true;
        recovered();
        if (replaced is not null)
            await WaitForFlowsAsync(term.Token);
        await TaskGroup.RunAsync(
            [
                folding,
                Reconciler.RunAsync(term.Token),
                Gateway.RunAsync(term.Token),
                Links.RunAsync(term.Token),
                UserBridges.RunAsync(term.Token),
                _userPortPolicies.RunAsync(term.Token),
                WatchNetworkAsync(term.Token),
                Networks.RunAsync(term.Token),
                EveryAsync(JournalProbeInterval, () => RetryJournalAsync(term.Token), term.Token),
                EveryAsync(OrphanCheckInterval, () => _recovery.LookForOrphansAsync(term.Token), term.Token),
                EveryAsync(CompactionInterval, () => CompactAsync(_node.Options.JournalRetention, term.Token), term.Token),
                _withoutJournal.RunAsync(term.Token),
                EveryAsync(WarmInterval, () => WarmAllAsync(), term.Token),
            ], term);
    }

    /// <summary>Says in the journal that the agent stops, and stores a snapshot, so that the next start is quick.</summary>
    public async Task StopAsync(string reason)
    {
        await Host.AskAsync(NodeLife.Id(_node.Options.NodeName), new NodeLife.Record(new NodeEvent.AgentStopped(reason)),
            new AskContext(CorrelationId.None, TimeSpan.FromSeconds(2)));
        try
        {
            await Fold.SaveSnapshotAsync(CancellationToken.None);
        }
        catch (JournalException e)
        {
            _log.Warn($"no snapshot at the end, the next start reads more: {e.Message}");
        }
    }

    /// <summary>Drops the journal's oldest events that exceed the retention, but none that the fold's snapshot does not cover yet.</summary>
    /// <exception cref="JournalException">The journal can't be written.</exception>
    public async Task<CompactionReport> CompactAsync(Retention retention, CancellationToken cancellationToken)
    {
        await Fold.SaveSnapshotAsync(cancellationToken);
        var report = await _journal.CompactAsync(retention, Fold.SnapshotOrdering, LiveTexts.Of(Fold.State), _time.GetUtcNow(), cancellationToken);
        // A stream that was idle since before its last event has no snapshot. Recovering its entity makes one when the actor passivates.
        if (report.HeldBy is { } held && Host.Knows(held))
            Host.Activate(held);
        if (report.DroppedEvents > 0 || report.HeldEvents > 0)
            _log.Info($"journal compacted: {report.Describe()}");
        return report;
    }

    public void Dispose() => Host.Dispose();

    /// <summary>What pods reach by the default network even if their default route leads elsewhere: other pods, Services and this node.</summary>
    private ImmutableArray<Cidr> AlwaysReached =>
    [
        .. Fold.State.Bridge.Configured?.ClusterCidrs ?? [], .. _node.Options.ServiceCidrs, .. _node.Vteps.Select(a => new Cidr(a, a.Width)),
    ];

    /// <summary>What CNI calls go by now.</summary>
    public CniSettings Settings() => new(_node.Options.Bridge.Value, _node.Network, _node.MtuBytes, _node.BootId,
        _node.PoolsFor(Fold.State.PodCidrs), Fold.State.PodCidrs, AlwaysReached);

    private void Register()
    {
        Host.Register(new Port(), _journal);
        Host.Register(new AddressPool(), _journal);
        Host.Register(new Bridge(), _journal);
        Host.Register(new Tunnel(), _journal);
        Host.Register(new NodeNetworks(), _journal);
        Host.Register(new FlowRecorder(), _journal);
        Host.Register(new NodeLife(), _journal);
        Host.Register(new ClusterObserver(), _journal);
    }

    private void RecordLife(NodeEvent e) =>
        Host.Tell(NodeLife.Id(_node.Options.NodeName), new NodeLife.Record(e), CorrelationId.None);

    /// <summary>
    /// Journals the agent's start before recovery, because the start causes what recovery finds. A disk that does not answer delays this only
    /// briefly.
    /// </summary>
    /// <returns>The start's event; null if the journal could not be written in time.</returns>
    private async Task<Causation?> RecordStartAsync(bool newBoot, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(StartWithin, _time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        var start = new NodeEvent.AgentStarted(
            _node.Options.NodeName, _node.NodeUid, _incarnation, _node.Version, _node.BootId, newBoot);
        await Host.AskAsync(NodeLife.Id(start.Node), new NodeLife.Record(start), new AskContext(CorrelationId.None, StartWithin));
        try
        {
            await Fold.WhenFoldedAsync(_journal.LastOrdering, ended.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The start is journalled later.
            return null;
        }
        return Fold.State.Agent?.Incarnation == _incarnation ? Fold.Origins.Interruption.Causation : null;
    }

    private async Task EveryAsync(TimeSpan interval, Func<Task> work, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(interval, _time, cancellationToken);
            try
            {
                await work();
            }
            catch (Exception e) when (e is KernelException or JournalException { IsDamage: false })
            {
                _log.Warn(e.Message);
            }
        }
    }

    /// <summary>
    /// Waits for mesh and policies, but only as long as those need who answer. A new journal knows none, and the first pass would remove their flows.
    /// </summary>
    private async Task WaitForFlowsAsync(CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        while ((_cluster is not { IsMeshKnown: true } || Cni.PodPolicies is not null && !Fold.State.Policies.AreRead)
            && _time.GetElapsedTime(started) < MeshWithin)
            await Task.Delay(TimeSpan.FromMilliseconds(100), _time, cancellationToken);
    }

    private async Task RetryJournalAsync(CancellationToken cancellationToken)
    {
        await ProbeJournalAsync(cancellationToken);
        await PodCidrs.FinishAdoptionAsync();
    }

    /// <summary>
    /// Tries to write while the journal's last write has failed. A node that refuses ADD has nothing else to write, so nothing else would show that
    /// the journal can be written again.
    /// </summary>
    /// <exception cref="JournalException">The file is damaged: it is to be replaced, whatever else still works.</exception>
    private async Task ProbeJournalAsync(CancellationToken cancellationToken)
    {
        if (_health.Damage is { } damage)
            throw new JournalException(damage.Operation, damage.Reason, isTransient: false, damage) { IsDamage = true, File = damage.File };
        if (_health.Fault is null)
            return;
        try
        {
            await Fold.SaveSnapshotAsync(cancellationToken);
            _health.Written();
        }
        catch (JournalException e) when (!e.IsDamage)
        {
            // It still fails. The failure was reported when it began.
            _health.WriteFailed(e.Message);
        }
    }
}
