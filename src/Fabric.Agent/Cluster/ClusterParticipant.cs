using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Maintains this node's lease in the cluster store, and runs the cluster singletons while the node is the leader.</summary>
/// <param name="host">This node's entities. The actors of the cluster's entities run in the same host.</param>
/// <param name="raiseIncarnation">Stores a higher incarnation, the counter that grows with each start or rejoin of the agent.</param>
/// <param name="tryLeave">Called at shutdown. Tries to release the node's address blocks, and returns whether the node leaves permanently.</param>
/// <param name="kubernetes">Null outside Kubernetes.</param>
/// <param name="placement">The Akka cluster's choice of node for the singletons; null without remoting.</param>
public sealed class ClusterParticipant(IClusterStore store, NodeParameters node, EntityHost host, long incarnation, Action<long> raiseIncarnation,
    Func<Task<bool>> tryLeave, IKubernetesLink? kubernetes, SingletonPlacement? placement, StoreConnectivity connectivity,
    TimeProvider time, ILoggerFactory loggers)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = loggers.CreateLogger<ClusterParticipant>();
    private long _incarnation = incarnation;
    private NodeLease? _lease;
    private ImmutableArray<NodeInterface>? _interfaces;
    private NodeLeaseRecord? _record;
    private SingletonHost? _singletons;
    private CancellationTokenSource? _membershipCancellation;
    private long _removedIncarnation;
    private string? _knownObjectUid;

    /// <summary>The agents that are reachable in the Akka cluster; null without remoting.</summary>
    public ReachableAgents? ReachableAgents { get; init; }

    /// <summary>Called with the reason while joining waits for another node's lease.</summary>
    public Action<string>? JoinDelayed { get; init; }

    /// <summary>Called each time this node has acquired its lease.</summary>
    public Action? LeaseAcquired { get; init; }

    public IEnumerable<SingletonControllerFactory> Controllers { get; init; } = [];

    public INodeDependencies? Dependencies { get; init; }

    /// <inheritdoc cref="NodeLeaseRecord.Counters"/>
    public ImmutableSortedDictionary<string, int> Counters
    {
        get;
        set
        {
            field = value;
            _lease?.PublishCounters(value);
        }
    } = ImmutableSortedDictionary<string, int>.Empty;

    /// <inheritdoc cref="NodeLeaseRecord.HostPorts"/>
    public ImmutableArray<PodHostPort>? HostPorts
    {
        get;
        set
        {
            field = value;
            _lease?.PublishHostPorts(value);
        }
    }

    /// <summary>The current incarnation. It exceeds that of the agent's start after a rejoin, or after the node has replaced another of its name.</summary>
    public long Incarnation => _incarnation;

    public SingletonStatus? Singletons => _singletons?.Status;

    /// <summary>The entities that execute the cluster commands of this node and its operators; null before the node has joined.</summary>
    public ClusterEntities? Entities { get; private set; }

    /// <summary>Joins the cluster and participates until cancelled. Then notifies the cluster that the agent is stopping.</summary>
    /// <exception cref="AgentException">Another node has this name or uid, or a newer agent of this node has started.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            using var membership = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            _membershipCancellation = membership;
            try
            {
                await ParticipateAsync(Math.Max(_incarnation - 1, _removedIncarnation), membership.Token, cancellationToken);
            }
            finally
            {
                _membershipCancellation = null;
            }
            cancellationToken.ThrowIfCancellationRequested();
            RaiseIncarnation(_incarnation + 1);
            _log.LogInformation("this node was removed from the cluster and joins again");
        }
    }

    /// <inheritdoc cref="NodeLease.PublishInterfaces"/>
    public void PublishInterfaces(ImmutableArray<NodeInterface> interfaces)
    {
        _interfaces = interfaces;
        _lease?.PublishInterfaces(interfaces);
    }

    /// <summary>Renews the lease at once, because the store may have lost it.</summary>
    public void RenewLease() => _lease?.RenewNow();

    /// <summary>Called with this node's state in the membership.</summary>
    public void SetMemberState(MemberState state) => _lease?.IsListedUnreachable = state == MemberState.Unreachable;

    /// <summary>Called while this node is a cluster member.</summary>
    /// <param name="objectUid">The uid of the Node object that the membership is based on; null outside Kubernetes.</param>
    public void SetNodeObjectUid(string? objectUid) => _knownObjectUid = objectUid;

    /// <summary>
    /// Called when the cluster has removed this node's incarnations up to <paramref name="removed"/>. The node joins again with a higher one.
    /// </summary>
    public void Rejoin(long removed)
    {
        _knownObjectUid = null;
        _removedIncarnation = Math.Max(_removedIncarnation, removed);
        if (_record is { } record && record.Incarnation <= _removedIncarnation)
            _membershipCancellation?.Cancel();
    }

    private async Task ParticipateAsync(long lastIncarnation, CancellationToken membership, CancellationToken cancellationToken)
    {
        string? objectUid = null;
        try
        {
            if (kubernetes is not null)
                objectUid = await ObjectUidAsync(kubernetes, membership);
        }
        catch (OperationCanceledException) when (membership.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return;
        }
        var identity = new NodeIdentity(
            node.Options.NodeName, node.NodeUid, lastIncarnation, node.Vteps, node.Vteps, node.Version, node.Streams.Catalog.Level, objectUid)
        { IsNew = lastIncarnation == 0 };
        var lease = new NodeLease(store, identity, node.Options.LeaseDuration, time, loggers.CreateLogger<NodeLease>())
        {
            Reachability = ReachableAgents,
            Renewed = () => connectivity.RecordSuccess(NodeLeaseRecord.Prefix),
            Interrupted = reason => connectivity.RecordFailure(NodeLeaseRecord.Prefix, reason),
            Delayed = reason =>
            {
                _log.LogWarning("this node can't join the cluster yet: {Reason}", reason);
                JoinDelayed?.Invoke(reason);
            },
        };
        (_lease, _record) = (lease, null);
        if (_interfaces is { } interfaces)
            lease.PublishInterfaces(interfaces);
        lease.PublishCounters(Counters);
        lease.PublishHostPorts(HostPorts);
        try
        {
            _record = await lease.AcquireAsync(membership);
        }
        catch (NodeLeaseException e)
        {
            throw new AgentException(e.Message, e);
        }
        LeaseAcquired?.Invoke();
        // If another node had this name before, its lease may have had a higher incarnation.
        RaiseIncarnation(_record.Incarnation);
        if (_record.Incarnation <= _removedIncarnation)
            return;
        _log.LogInformation("joined cluster {Cluster} as {Node}, incarnation {Incarnation}", node.Options.ClusterName, _record.Node, _record.Incarnation);
        if (Entities is { } before)
            await before.DisposeAsync();
        Entities = new ClusterEntities(host, ClusterEntities.Operations, store, node.Options.ClusterName, node.Streams,
            new NodeRef(_record.Node, _record.Uid), _record.Incarnation);
        _singletons = new SingletonHost(store, Settings(),
            new SingletonLeaseRecord(_record.Node, _record.Uid, _record.Incarnation), () => host, time, loggers.CreateLogger<SingletonHost>(),
            Controllers, kubernetes is null ? null : kubernetes.FollowNodes, placement, ReachableAgents)
        {
            StoreFaulted = fault => connectivity.Report(SingletonLeaseRecord.LeaseName, fault),
        };
        using var stopSingletons = new CancellationTokenSource();
        var singletons = _singletons.RunAsync(stopSingletons.Token);
        var renewalResult = await lease.RunAsync(membership);
        // Announce the shutdown before releasing the singletons, so that the next leader sees it in its first pass.
        if (renewalResult is LeaseRenewalResult.Stopped && cancellationToken.IsCancellationRequested)
            await AnnounceShutdownAsync(lease);
        // Cancel on this loop: the cancelled tasks must not continue on another thread.
        stopSingletons.Cancel();
        await singletons;
        connectivity.ClearFault(SingletonLeaseRecord.LeaseName);
        if (renewalResult is LeaseRenewalResult.Displaced displaced)
            throw new AgentException($"{displaced.Describe()}; this agent stops, and the other one takes over");
    }

    /// <summary>
    /// Waits for the Node object. A node that was removed because its object was deleted must not rejoin before there is a new object. While the API does not
    /// answer, a member keeps its known uid: the cluster store may be another system, and the object is checked later.
    /// </summary>
    private async Task<string> ObjectUidAsync(IKubernetesLink kubernetes, CancellationToken cancellationToken)
    {
        while (true)
        {
            if ((await kubernetes.WaitForNodeUidAsync(cancellationToken) ?? _knownObjectUid) is { } uid)
                return uid;
            await Task.Delay(RetryDelay, time, cancellationToken);
        }
    }

    private async Task AnnounceShutdownAsync(NodeLease lease)
    {
        var leaves = await tryLeave();
        if (await lease.RecordShutdownAsync(leaves ? NodeLeaseState.Left : NodeLeaseState.Stopped) is { } failure)
            _log.LogWarning("the agent's shutdown could not be recorded in the cluster store, so the node will be reported as unreachable: {Reason}", failure);
        else if (leaves)
            _log.LogInformation("this node is drained and has no attachments, so it left the cluster and released its pod CIDR");
    }

    private void RaiseIncarnation(long to)
    {
        raiseIncarnation(to);
        _incarnation = to;
    }

    private ClusterSettings Settings()
    {
        var options = node.Options;
        return new ClusterSettings(
            options.ClusterName,
            options.LeaseDuration,
            options.RemovalAfter,
            options.Quarantine,
            options.PodCidrSource,
            [.. options.ClusterCidrs.Select(c => new ClusterCidr(c, c.IsV6 ? options.NodePrefixLengthV6 : options.NodePrefixLength))],
            [new VtepMesh.Command.Open(node.Network, options.Vni, options.Overlay, options.OverlayPort)])
        {
            Streams = node.Streams, FinalizeAfter = options.FinalizeAfter, Dependencies = Dependencies,
        };
    }
}
