using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Connects this node to the cluster store: it maintains the node's membership, and follows the cluster's event streams.</summary>
/// <param name="local">The agent's components that apply cluster events to this node.</param>
/// <param name="kubernetes">Null outside Kubernetes.</param>
/// <param name="onPodCidrsConfirmed">Called on the loop once this node has read and applied its pod CIDRs from the store.</param>
/// <remarks>
/// Every cluster event is copied into the node's journal before it is acted on, so tunnels survive a restart without the store. Lives on the event loop. An
/// unreachable store blocks nothing here.
/// </remarks>
public sealed class ClusterLink(
    ClusterAccess access, NodeParameters node, LocalNodeServices local, long incarnation, ClusterFeatures features,
    IKubernetesLink? kubernetes, Action onPodCidrsConfirmed, TimeProvider time, ILoggerFactory loggers) : IAgentPart
{
    private static readonly TimeSpan ReopenDelay = TimeSpan.FromSeconds(1);

    private readonly StoreConnectivity _connectivity = local.Connectivity;
    private readonly TaskCompletionSource _leaseAcquired = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IClusterStore? _store;
    private ClusterParticipant? _participant;
    private MeshFollower? _mesh;
    private PodCidrFollower? _podCidrs;
    private MembershipFollower? _members;
    private NetworksFollower? _networks;
    private NetworkMeshes? _networkMeshes;
    private ImmutableArray<StreamFollower> _followers = [];
    private ImmutableArray<NodeInterface>? _interfaces;

    /// <summary>Why the store can't be read, or null.</summary>
    public string? StoreFault => _connectivity.Fault;

    public ChangeSignal Changes => _connectivity.Changes;

    /// <summary>Completes when this agent first holds the node's lease, and so has the right to the node's name.</summary>
    public Task LeaseAcquired => _leaseAcquired.Task;

    /// <summary>The Akka cluster's choice of node for the singletons; null without remoting.</summary>
    public SingletonPlacement? Placement { get; init; }

    /// <summary>The agents that are reachable in the Akka cluster; null without remoting.</summary>
    public ReachableAgents? ReachableAgents { get; init; }

    public INodeDependencies? Dependencies { get; init; }

    /// <summary>Setting them publishes them to the leader, now or when the node joins. Each feature prefixes the names of its own.</summary>
    public ImmutableSortedDictionary<string, int> Counters
    {
        get;
        set
        {
            field = value;
            _participant?.Counters = value;
        }
    } = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    /// <summary>This node's replicas of the cluster's streams; null before the store is open.</summary>
    public ClusterReplicas? Replicas { get; private set; }

    /// <summary>The cluster operations that this agent offers to operators.</summary>
    public ClusterOperations Operations => new(
        node, () => _store is { } store && _participant?.Entities is { } entities ? (store, entities) : null, () => StoreFault)
    {
        RangeOwners = features.RangeOwners,
        UsedRanges = () =>
        [
            .. (local.Projection.State.Bridge.Configured?.RoutedCidrs ?? []).Select(cidr => UsedRange.Of(cidr, "a pool of pod addresses")),
            .. UsedRanges.ServiceRanges(Dependencies), .. UsedRanges.EssentialAddresses(Dependencies),
            .. (_members?.State?.Members.Values ?? []).SelectMany(member => UsedRanges.NodeRanges(member.Node, member.UnderlayAddresses)),
        ],
    };

    /// <summary>
    /// Whether the agent has caught up with the mesh events of all its networks since it started, and their tunnels are in the journal.
    /// </summary>
    public bool HasSynced => _mesh is { IsApplied: true } && _networkMeshes is { AreApplied: true };

    /// <summary>Whether this node is certain to be the leader, which runs the cluster's singletons.</summary>
    public bool IsLeader => _participant?.Singletons?.IsLeader ?? false;

    /// <summary>This node's own actors for the cluster's streams; null before it has joined.</summary>
    public ClusterEntities? Entities => _participant?.Entities;

    /// <summary>Whether the store has stopped delivering a stream's events.</summary>
    public bool IsInterrupted(PersistenceId stream) => _connectivity.IsInterrupted(stream.ToString());

    /// <inheritdoc cref="NodeLeaseRecord.HostPorts"/>
    public ImmutableArray<PodHostPort>? HostPorts
    {
        get;
        set
        {
            field = value;
            _participant?.HostPorts = value;
        }
    }

    /// <summary>Publishes this node's interfaces to the cluster, now or when the node joins.</summary>
    public void PublishInterfaces(ImmutableArray<NodeInterface> interfaces)
    {
        _interfaces = interfaces;
        _participant?.PublishInterfaces(interfaces);
    }

    /// <summary>The cluster's overlay; null until the mesh has been read.</summary>
    public OverlaySettings? Overlay => _mesh?.State?.Opened is { } mesh ? OverlaySettings.Of(mesh) : null;

    /// <summary>The last known leader.</summary>
    public NodeName? Leader => _members?.State?.Singleton?.Node;

    /// <summary>The members whose agents are frozen, down or cut off, as last reported.</summary>
    public IEnumerable<NodeName> AbsentMembers =>
        (_members?.State?.Members.Values ?? []).Where(m => m.State is MemberState.Unreachable or MemberState.Down).Select(m => m.Node);

    /// <summary>The cluster as this node knows it. Call it on the event loop; it never queries the store.</summary>
    public ClusterStatus Read() => new(
        node.Options.ClusterStore.ToString(),
        StoreFault is null,
        _connectivity.LastContactAt,
        Leader,
        IsLeader,
        _members?.State is { } members && _podCidrs?.State is { } podCidrs ? MemberView.Of(members, podCidrs.CidrsOf) : [],
        _podCidrs?.State is { } blocks ? ClusterCidrUsage.Of(blocks, node.Options.Quarantine, time.GetUtcNow()) : [],
        [.. _followers.Select(f => f.StallReason).OfType<string>(), .. _networkMeshes?.StallReasons ?? []],
        Conditions())
    {
        Networks = [.. _networks?.State?.Networks.Values ?? []],
        Upgrade = Upgrade(),
        Incarnation = _participant?.Incarnation,
    };

    /// <summary>Joins the cluster and participates until cancelled.</summary>
    /// <exception cref="AgentException">Another node has this name or uid, or a newer agent of this node has started.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var store = await OpenAsync(cancellationToken);
        _store = store;
        var replicas = Replicas = new ClusterReplicas(store, access.Checkpoints, ReplicaSettings(), local.Queues, cancellationToken);
        var context = new FollowContext(
            store, replicas, node.Streams.Catalog, local.Projection,
            new ClusterEventCopies(local.Host, local.Projection, loggers.CreateLogger<ClusterEventCopies>()),
            _connectivity, local.Queues, loggers.CreateLogger<StreamFollower>());
        _participant = new ClusterParticipant(
            new GuardedClusterStore(replicas), node, local.Host, incarnation, access.RaiseIncarnation, local.PodCidrs.TryLeaveAsync,
            kubernetes, Placement, _connectivity, time, loggers)
        {
            ReachableAgents = ReachableAgents,
            Controllers = features.Controllers,
            Dependencies = Dependencies,
            Counters = Counters,
            HostPorts = HostPorts,
            JoinDelayed = reason => local.MembershipStatus.JoinDelay = reason,
            LeaseAcquired = OnLeaseAcquired,
        };
        if (_interfaces is { } interfaces)
            _participant.PublishInterfaces(interfaces);
        var upgrader = new JournalFormatUpgrader(local.Projection.Journal, local.Queues, loggers.CreateLogger<JournalFormatUpgrader>());
        _mesh = new MeshFollower(node, local.Host, local.Projection);
        _podCidrs = new PodCidrFollower(node, local.PodCidrs, local.MembershipStatus, onPodCidrsConfirmed, loggers.CreateLogger<PodCidrFollower>());
        _members = new MembershipFollower(node, local.MembershipStatus, _participant, upgrader, loggers.CreateLogger<MembershipFollower>());
        _networks = new NetworksFollower(node);
        _networkMeshes = new NetworkMeshes(node, local.Host, local.Projection, _networks, context);
        _followers = [_members, _podCidrs, _mesh, _networks, .. features.Followers];
        local.Projection.SnapshotSaved = async snapshotToken =>
        {
            foreach (var follower in _followers)
                await follower.SnapshotStoredAsync(snapshotToken);
        };
        local.Networks.Connect(Operations, _networks);
        await TaskGroup.RunAsync(groupToken =>
            [
                .. _followers.Select(f => f.RunAsync(context, groupToken)),
                _networkMeshes.RunAsync(groupToken), _participant.RunAsync(groupToken), upgrader.RunAsync(groupToken),
                replicas.AuditAsync(() => IsLeader, () => _connectivity.IsInterrupted(SingletonLeaseRecord.LeaseName), groupToken),
            ], cancellationToken);
    }

    private void OnLeaseAcquired()
    {
        local.MembershipStatus.JoinDelay = null;
        _leaseAcquired.TrySetResult();
    }

    private ReplicaSettings ReplicaSettings() =>
        new(new NodeRef(node.Options.NodeName, node.NodeUid), incarnation, node.Options.ClusterStore.ToString(), node.Streams.Catalog,
            loggers.CreateLogger<ClusterReplicas>())
        {
            OnRebuilt = () => _participant?.RenewLease(),
            ReportLoss = loss => _connectivity.Report("rebuild", loss),
            ReadKubernetesClusterAsync = token => kubernetes?.ReadClusterUidAsync(token) ?? Task.FromResult<string?>(null),
        };

    /// <summary>The progress of the cluster's upgrade. Without the store, the journal provides the last known finalized format level.</summary>
    private UpgradeStatus Upgrade()
    {
        var (members, newest, finalizeAfter) = (_members?.State, node.Streams.Catalog.Level, node.Options.FinalizeAfter);
        var final = Math.Max(local.Projection.Journal.Level, members?.EventLevel ?? 0);
        if (final >= newest)
            return new UpgradeStatus(final, IsFinal: true, [], finalizeAfter, null);
        ImmutableArray<string> lagging = [.. members?.UpgradeBlockers(newest) ?? []];
        return new UpgradeStatus(final, IsFinal: false, lagging, finalizeAfter, lagging.IsEmpty ? members?.CommonLevel?.Since + finalizeAfter : null);
    }

    /// <summary>Faults that don't prevent pods from being attached, one sentence each.</summary>
    private ImmutableArray<string> Conditions()
    {
        var conditions = ImmutableArray.CreateBuilder<string>();
        if (StoreFault is { } fault)
            conditions.Add($"the cluster store: {fault}");
        if (kubernetes?.Fault is { } apiFault)
            conditions.Add($"the Kubernetes API: {apiFault}");
        if (_podCidrs?.UnusedCidrs is { IsEmpty: false } unused)
            conditions.Add($"--cluster-cidr {string.Join(", ", unused)} is not among the cluster's CIDRs: correct the option, or add it with fabric cidr add");
        conditions.AddRange(_participant?.Singletons?.Faults ?? []);
        return conditions.ToImmutable();
    }

    /// <summary>Waits until the store can be opened. Meanwhile the node works with the state in its journal.</summary>
    private async Task<IClusterStore> OpenAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var store = access.OpenStore();
                _connectivity.ClearFault("");
                return store;
            }
            catch (JournalException e)
            {
                _connectivity.RecordFailure("", e.Message);
                await Task.Delay(ReopenDelay, time, cancellationToken);
            }
        }
    }
}

/// <summary>Gives the cluster code access to the cluster store and to the state on this node's disk.</summary>
/// <param name="OpenStore">Fails with <see cref="JournalException"/> while the store can't be reached.</param>
/// <param name="RaiseIncarnation">Stores a higher incarnation (the agent's start counter); fails with <see cref="IOException"/>.</param>
/// <param name="MarkCidrsConfirmed">Records that the store has confirmed this node's pod CIDRs since the host booted.</param>
public sealed record ClusterAccess(Func<IClusterStore> OpenStore, Action<long> RaiseIncarnation, Action MarkCidrsConfirmed, ICheckpointStore Checkpoints);

/// <summary>The agent's components that apply cluster events to this node.</summary>
public sealed record LocalNodeServices(
    EntityHost Host, NodeProjection Projection, StoreConnectivity Connectivity, MembershipStatus MembershipStatus, PodCidrReconciler PodCidrs,
    NetworkReconciler Networks, WorkQueues Queues);

/// <summary>The cluster as a node knows it at one moment.</summary>
/// <param name="Store">The cluster store's address, without credentials.</param>
/// <param name="LastContact">The last successful exchange with the store.</param>
/// <param name="Leader">The node that runs the cluster's singletons, as last reported.</param>
/// <param name="IsLeader">Whether this node is certain to run them.</param>
/// <param name="StallReasons">Why this version can't read some streams further.</param>
/// <param name="Conditions">Other faults that don't prevent pods from being attached.</param>
public sealed record ClusterStatus(
    string Store, bool Reachable, DateTimeOffset? LastContact, NodeName? Leader, bool IsLeader, ImmutableArray<MemberView> Members,
    ImmutableArray<ClusterCidrUsage> ClusterCidrs, ImmutableArray<string> StallReasons, ImmutableArray<string> Conditions)
{
    /// <summary>The virtual networks, sorted by name.</summary>
    public ImmutableArray<VirtualNetworks.Network> Networks { get; init; } = [];

    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>This node's current incarnation; null until the cluster store is open.</summary>
    public long? Incarnation { get; init; }
}

/// <summary>The progress of the cluster's upgrade to this agent's release.</summary>
/// <param name="Format">The format level that is written (<see cref="FormatLevel"/>).</param>
/// <param name="IsFinal">Whether earlier releases can no longer join.</param>
/// <param name="Lagging">The nodes that block finalization, each with the reason.</param>
/// <param name="FinalAfter">How long all nodes must have run the release before automatic finalization; null if only an operator finalizes.</param>
/// <param name="FinalAt">The time of automatic finalization, if no node lags.</param>
public sealed record UpgradeStatus(int Format, bool IsFinal, ImmutableArray<string> Lagging, TimeSpan? FinalAfter, DateTimeOffset? FinalAt);
