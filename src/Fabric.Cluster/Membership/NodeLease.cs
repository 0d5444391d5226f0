using System.Collections.Immutable;
using System.Text;
using Fabric.Actors;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>Acquires this node's lease, renews it every third of its duration, and detects when another agent has taken it.</summary>
/// <remarks>
/// Call <see cref="AcquireAsync"/>, then <see cref="RunAsync"/>, on one event loop. Both keep retrying during a store outage. If the lease expires
/// meanwhile, the node becomes Unreachable, but its pods' traffic still flows.
/// </remarks>
/// <param name="duration">The same on all nodes; 10 s by default in the agent.</param>
/// <param name="log">Logs failures to watch or read leases.</param>
public sealed class NodeLease(
    IClusterStore store, NodeIdentity identity, TimeSpan duration, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _renewalRequested = new();
    private ImmutableArray<NodeInterface>? _interfaces;
    private ImmutableSortedDictionary<string, int>? _counters;
    private ImmutableArray<PodHostPort>? _hostPorts;
    private HeldLease? _lease;
    private bool _isRenewalDue;

    // Each acquisition of the lease has a higher number, its incarnation. This is the incarnation of a write with unknown outcome. It must not be
    // reused: other nodes may have seen it, even if the lease is gone now.
    private long _unconfirmedIncarnation;

    /// <summary>Decides when the lease may have a long duration, which reduces the load on the store. If null, it is always short.</summary>
    public ReachableAgents? Reachability { get; init; }

    /// <summary>
    /// Whether the membership lists this node as unreachable. The lease is then renewed often, because a new leader trusts only a renewal that it has seen.
    /// </summary>
    public bool IsListedUnreachable
    {
        get;
        set
        {
            if (value && !field)
                RenewNow();
            field = value;
        }
    }

    /// <summary>The lease's value; null before <see cref="AcquireAsync"/>.</summary>
    public NodeLeaseRecord? Record { get; private set; }

    /// <summary>Called after each confirmed renewal, which shows that the store is available.</summary>
    public Action? Renewed { get; init; }

    /// <summary>Called with the reason after each write of unknown outcome.</summary>
    public Action<string>? Interrupted { get; init; }

    /// <summary>Called with the reason when <see cref="AcquireAsync"/> begins to wait for another node's lease to expire.</summary>
    public Action<string>? Delayed { get; init; }

    /// <summary>Puts the node's interfaces into the lease, which is then renewed at once.</summary>
    public void PublishInterfaces(ImmutableArray<NodeInterface> interfaces)
    {
        if (_interfaces == interfaces)
            return;
        _interfaces = interfaces;
        RenewNow();
    }

    /// <summary>Puts <see cref="NodeLeaseRecord.Counters"/> into the lease, which is then renewed at once.</summary>
    public void PublishCounters(ImmutableSortedDictionary<string, int> counters)
    {
        if (counters.SequenceEqual(_counters ?? counters.Clear()))
            return;
        _counters = counters.IsEmpty ? null : counters;
        RenewNow();
    }

    /// <summary>Puts <see cref="NodeLeaseRecord.HostPorts"/> into the lease, which is then renewed at once.</summary>
    public void PublishHostPorts(ImmutableArray<PodHostPort>? hostPorts)
    {
        if (PodHostPort.AreSame(hostPorts, _hostPorts))
            return;
        _hostPorts = hostPorts;
        RenewNow();
    }

    /// <summary>Renews the lease now, since the next regular renewal may be a minute away. Call it when the store may have lost the lease.</summary>
    public void RenewNow()
    {
        _isRenewalDue = true;
        _renewalRequested.Raise();
        Reachability?.Changed.Raise();
    }

    /// <summary>Acquires the lease: at once if it is free or this node's own, otherwise when it has expired.</summary>
    /// <exception cref="NodeLeaseException">A running node has the same name or the same uid.</exception>
    /// <exception cref="OperationCanceledException">Cancelled, also while the store can't be reached.</exception>
    public async Task<NodeLeaseRecord> AcquireAsync(CancellationToken cancellationToken)
    {
        // A newly generated uid can't be in use, so a new node need not read the other nodes' leases.
        if (identity.IsNew && await TryAcquireAsync(new LeaseObserver(time), cancellationToken) is { } first)
            return first;
        if (await AcquireWithoutWatchAsync(cancellationToken) is { } free)
            return free;
        var watcher = new LeaseWatcher(store, NodeLeaseRecord.Prefix, time, log);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watch = watcher.RunAsync(watching.Token);
        string? reported = null;
        try
        {
            while (true)
            {
                var seen = watcher.Changed.Count;
                var wait = watcher.Observer.NextExpiry();
                var conflict = watcher.Observer.HasSynced ? FindConflict(watcher.Observer) : null;
                if (conflict is not null && conflict.Lease.Name != reported)
                {
                    reported = conflict.Lease.Name;
                    Delayed?.Invoke(DescribeDelay(conflict.Lease));
                }
                if (watcher.Observer.HasSynced && conflict is null)
                {
                    if (await TryAcquireAsync(watcher.Observer, cancellationToken) is { } taken)
                        return taken;
                    wait = RetryAfter;
                }
                await watcher.WaitAsync(seen, wait, cancellationToken);
            }
        }
        finally
        {
            watching.Cancel();
            await watch;
        }
    }

    /// <summary>
    /// Lists the leases once, which suffices if none conflicts. If a thousand joining nodes all watched the leases, each would receive the changes of all
    /// others.
    /// </summary>
    private async Task<NodeLeaseRecord?> AcquireWithoutWatchAsync(CancellationToken cancellationToken)
    {
        try
        {
            var observer = new LeaseObserver(time);
            var leases = await store.ReadLeasesAsync(NodeLeaseRecord.Prefix, cancellationToken);
            observer.Apply(new LeaseChanges(true, [.. leases.Select(l => new LeaseChange(l.Name, l))]));
            return FindConflict(observer) is null ? await TryAcquireAsync(observer, cancellationToken) : null;
        }
        catch (JournalException)
        {
            // The store does not answer. The watch that follows tries again, and reports it.
            return null;
        }
    }

    /// <summary>Renews the lease until cancelled, or until another agent takes it.</summary>
    /// <exception cref="InvalidOperationException">The lease has not been acquired.</exception>
    public async Task<LeaseRenewalResult> RunAsync(CancellationToken cancellationToken)
    {
        var held = _lease ?? throw new InvalidOperationException($"node {identity.Node} has no lease yet to renew");
        try
        {
            while (true)
            {
                held.Duration = Reachability is { AllowsLongLease: true } && !IsListedUnreachable ? Max(duration, ReachableAgents.LeaseDuration) : duration;
                (Record, _isRenewalDue) = (Record! with { Interfaces = _interfaces, Counters = _counters, HostPorts = _hostPorts }, false);
                if (await WriteAsync(held, cancellationToken) is { } end)
                    return end;
                // Retry sooner after a failed write, because at most two thirds of the duration are left.
                var isWritten = held.SinceConfirmed < duration / 6;
                if (isWritten && held.Duration > duration)
                    await WaitWhileReachableAsync(held.Duration / 3, cancellationToken);
                else
                    await PauseAsync(isWritten ? duration / 3 : Min(RetryAfter, duration / 6), cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return new LeaseRenewalResult.Stopped();
        }
    }

    /// <summary>
    /// Records in the lease that the agent stopped gracefully or left the cluster. Call it after <see cref="RunAsync"/> has ended. The lease is not
    /// deleted, so that any later observer can tell the shutdown from a failure.
    /// </summary>
    /// <returns>Null on success; otherwise why the write may have failed. The node then becomes Unreachable.</returns>
    public async Task<string?> RecordShutdownAsync(NodeLeaseState state)
    {
        var held = _lease ?? throw new InvalidOperationException($"node {identity.Node} has no lease to end");
        Record = Record! with { State = state };
        held.Duration = duration;
        // These calls can't be cancelled; the store's timeout limits each attempt.
        var outcome = await held.PutAsync(Record.Encode(), CancellationToken.None);
        if (outcome is LeaseAcquireResult.Unknown)
            outcome = await held.PutAsync(Record.Encode(), CancellationToken.None);
        return outcome switch
        {
            LeaseAcquireResult.Held => null,
            LeaseAcquireResult.Unknown unknown => unknown.Reason,
            _ => "the lease belongs to another node",
        };
    }

    /// <summary>
    /// Waits for the next renewal of a long lease, and returns early if this agent becomes unreachable. That may happen to all agents at once, so each adds
    /// a jitter before it switches to a short lease. The jitter is well below the time after which the leader shortens the lease.
    /// </summary>
    private async Task WaitWhileReachableAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        while (timeout - time.GetElapsedTime(began) is var left && left > TimeSpan.Zero && !_isRenewalDue)
        {
            var seen = Reachability!.Changed.Count;
            if (!Reachability.AllowsLongLease)
            {
                await Task.Delay(duration / 3 * (identity.Node.Value.Sum(c => c) % 100) / 100, time, cancellationToken);
                return;
            }
            await Reachability.Changed.WaitAsync(seen, left + TimeSpan.FromMilliseconds(1), time, cancellationToken);
        }
    }

    /// <summary>Waits for the next renewal, and returns early after <see cref="RenewNow"/>.</summary>
    private async Task PauseAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var seen = _renewalRequested.Count;
        if (!_isRenewalDue)
            await _renewalRequested.WaitAsync(seen, timeout, time, cancellationToken);
    }

    private async Task<LeaseRenewalResult?> WriteAsync(HeldLease held, CancellationToken cancellationToken)
    {
        switch (await held.PutAsync(Record!.Encode(), cancellationToken))
        {
            case LeaseAcquireResult.LeaseLost { Current: null }:
                // The lease was deleted, or is missing from a restored store. This node is alive, so it writes the lease again.
                held.SetExpectedVersion(0);
                return await WriteAsync(held, cancellationToken);
            case LeaseAcquireResult.LeaseLost { Current: { } current } when NodeLeaseRecord.TryDecode(current.Value.Span) is { } other:
                // A restored store may have the lease of this node's earlier start, or of its earlier installation. A successor writes a higher version.
                if (other.Incarnation >= Record.Incarnation || other.Uid != Record.Uid && current.Version > held.Version)
                    return new LeaseRenewalResult.Displaced(other);
                held.SetExpectedVersion(current.Version);
                return await WriteAsync(held, cancellationToken);
            case LeaseAcquireResult.LeaseLost:
                log.LogWarning("this version can't read the lease of node {Node}", identity.Node);
                return null;
            case LeaseAcquireResult.Unknown unknown:
                Interrupted?.Invoke(unknown.Reason);
                return null;
            default:
                Renewed?.Invoke();
                return null;
        }
    }

    /// <summary>Another node's lease, not yet expired, with this node's name or uid; null if there is none.</summary>
    /// <exception cref="NodeLeaseException">That lease was seen being renewed, so its node is running.</exception>
    private ObservedLease? FindConflict(LeaseObserver observer)
    {
        ObservedLease? conflict = null;
        var name = NodeLeaseRecord.LeaseName(identity.Node);
        var uid = Encoding.UTF8.GetBytes(identity.Uid);
        foreach (var observed in observer.Snapshot())
        {
            // Skip decoding the many leases that contain neither this node's name nor its uid.
            if (observed.Lease.Name != name && observed.Lease.Value.Span.IndexOf(uid) < 0)
                continue;
            if (observed.Liveness == LeaseLiveness.Expired || NodeLeaseRecord.TryDecode(observed.Lease.Value.Span) is not { } other
                || other.State != NodeLeaseState.Up || (other.Node == identity.Node) == (other.Uid == identity.Uid))
                continue;
            if (new LeaseObservation(other, observed.Liveness).IsRenewed)
                throw ConflictError(other);
            conflict = observed;
        }
        return conflict;
    }

    private static string DescribeDelay(Lease lease)
    {
        var other = NodeLeaseRecord.TryDecode(lease.Value.Span)!;
        return $"the lease of node {other.Node} with uid {other.Uid} is still valid; this node joins when it expires, "
            + $"within {lease.Duration.TotalSeconds:0} s";
    }

    private NodeLeaseException ConflictError(NodeLeaseRecord other)
    {
        var otherAddresses = string.Join(", ", other.UnderlayAddresses);
        var ownAddresses = string.Join(", ", identity.UnderlayAddresses);
        return other.Node == identity.Node
            ? new NodeLeaseException("name-taken", $"the name {identity.Node} is in use by the node with uid {other.Uid} at {otherAddresses}; "
                + $"this node has uid {identity.Uid} at {ownAddresses}. Give one of the two machines another name")
            : new NodeLeaseException("uid-in-use", $"the uid {identity.Uid} is in use by node {other.Node} at {otherAddresses}; this node is "
                + $"{identity.Node} at {ownAddresses}. Was the state directory copied? Start this node with an empty one");
    }

    private async Task<NodeLeaseRecord?> TryAcquireAsync(LeaseObserver observer, CancellationToken cancellationToken)
    {
        var name = NodeLeaseRecord.LeaseName(identity.Node);
        var current = observer.Snapshot().FirstOrDefault(o => o.Lease.Name == name)?.Lease;
        var earlier = current is null ? null : NodeLeaseRecord.TryDecode(current.Value.Span);
        // The incarnation also exceeds those of a previous uid with this name, because name and incarnation identify a node's writes.
        var last = Math.Max(earlier?.Incarnation ?? 0, Math.Max(identity.LastIncarnation, _unconfirmedIncarnation));
        var record = new NodeLeaseRecord(identity.Node, identity.Uid, last + 1, identity.UnderlayAddresses, identity.Vteps,
            identity.Version, identity.EventLevel, NodeLeaseState.Up, identity.ObjectUid)
        { Interfaces = _interfaces };
        var held = new HeldLease(store, name, duration, time, lease =>
            NodeLeaseRecord.TryDecode(lease.Value.Span) is { } x && x.Uid == record.Uid && x.Incarnation == record.Incarnation);
        held.SetExpectedVersion(current?.Version ?? 0);
        switch (await held.PutAsync(record.Encode(), cancellationToken))
        {
            case LeaseAcquireResult.Held:
                (_lease, Record) = (held, record);
                return record;
            case LeaseAcquireResult.Unknown unknown:
                _unconfirmedIncarnation = record.Incarnation;
                Interrupted?.Invoke(unknown.Reason);
                return null;
            default:
                return null;
        }
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}

/// <summary>Why a node's lease is no longer renewed.</summary>
public abstract record LeaseRenewalResult
{
    private LeaseRenewalResult()
    {
    }

    /// <summary>Renewal was cancelled. Unless the shutdown is recorded or the agent restarts in time, the lease expires.</summary>
    public sealed record Stopped : LeaseRenewalResult;

    /// <summary>Another holder has the lease now: a newer incarnation of this node, or another node of its name. This agent must stop.</summary>
    public sealed record Displaced(NodeLeaseRecord By) : LeaseRenewalResult
    {
        public string Describe() => $"node {By.Node}'s lease belongs to incarnation {By.Incarnation} of uid {By.Uid} now";
    }
}

/// <summary>Thrown when a node can't acquire its lease, because another node uses its identity.</summary>
/// <param name="code"><c>name-taken</c> if a running node has this name; <c>uid-in-use</c> if one has this uid.</param>
public sealed class NodeLeaseException(string code, string message) : Exception(message)
{
    public string Code { get; } = code;
}

/// <summary>This node's identity, before it has joined.</summary>
/// <param name="Uid">Random, kept in the state directory. If two directories have the same uid, one is a copy.</param>
/// <param name="EventLevel">The highest event format level that its release can read (<see cref="EventCatalog.Level"/>).</param>
/// <param name="ObjectUid">The uid of its Node object in Kubernetes; null without Kubernetes.</param>
/// <param name="LastIncarnation">The highest incarnation that this state directory has seen; 0 for a new one.</param>
public sealed record NodeIdentity(
    NodeName Node,
    string Uid,
    long LastIncarnation,
    ImmutableArray<IpAddress> UnderlayAddresses,
    ImmutableArray<IpAddress> Vteps,
    string Version,
    int EventLevel,
    string? ObjectUid = null)
{
    /// <summary>Whether the uid was generated during this start of the agent.</summary>
    public bool IsNew { get; init; }
}
