using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>Competes for the <c>singleton</c> lease, and runs the cluster singletons while this node holds it as the leader.</summary>
/// <remarks>
/// <para>
/// The lease only avoids competing work; compare-and-set keeps the streams correct. A leader that has not noticed losing the lease can still append a valid
/// decision, which conflicts if its successor has written meanwhile. So it is safe to take the lease before it expires, if the leader is also unreachable
/// in the Akka cluster.
/// </para>
/// <para>The leader steps down as soon as another node has the lease, or the lease may have expired. Used on one event loop.</para>
/// </remarks>
/// <param name="self">This node, with the incarnation that its lease has.</param>
/// <param name="actors">Returns this agent's entity host. The singleton actors run in its actor system for the duration of a term.</param>
/// <param name="log">Logs leadership changes and failures.</param>
/// <param name="controllers">Create the features' controllers for one term, in the order in which they run.</param>
/// <param name="nodeObjects">Creates the watcher of Node objects for one term; null outside Kubernetes.</param>
/// <param name="placement">The Akka cluster's candidates for leader; null without that cluster.</param>
/// <param name="reachability">The agents that are reachable in the Akka cluster; null without that cluster.</param>
public sealed class SingletonHost(IClusterStore store, ClusterSettings settings, SingletonLeaseRecord self, Func<EntityHost> actors,
    TimeProvider time, ILogger log, IEnumerable<SingletonControllerFactory> controllers, Func<INodeObjects>? nodeObjects = null,
    SingletonPlacement? placement = null, ReachableAgents? reachability = null)
{
    /// <summary>
    /// How often a cluster client (an agent that is not an Akka cluster member) reads the lease. If thousands watched it, the store would send each renewal to
    /// all of them.
    /// </summary>
    private static readonly TimeSpan ClientPollInterval = TimeSpan.FromMinutes(10);

    private bool? _wasCandidate;
    private string? _storeFault;

    public SingletonStatus Status { get; private set; } = new(false, time.GetUtcNow(), []);

    /// <summary>
    /// Called on every node with the reason why the leader can't append to the store, and with null on recovery. The reason is published in the singleton
    /// lease, because a store that rejects events may still accept leases.
    /// </summary>
    public Action<string?> StoreFaulted { get; init; } = _ => { };

    /// <summary>
    /// A leader that the Akka cluster no longer lists as a candidate loses the lease after this long without a renewal. A running leader renews sooner,
    /// every fifth of the lease duration.
    /// </summary>
    private TimeSpan TakeoverTimeout => settings.LeaseDuration / 3;

    /// <summary>Runs leader election and the singletons until cancelled, and then releases the lease at once.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            HeldLease held;
            try
            {
                held = await AcquireAsync(cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            SetRole(isLeader: true);
            try
            {
                await LeadAsync(held, cancellationToken);
            }
            finally
            {
                SetRole(isLeader: false);
                await ReleaseAsync(held);
            }
            // This gives another node the chance to take over, whatever ended the term.
            await NoThrow.Delay(settings.LeaseDuration / 3, time, cancellationToken);
        }
    }

    private async Task<HeldLease> AcquireAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await CompeteAsync(cancellationToken) is { } held)
                return held;
            await placement!.Changed.UntilAsync(() => !placement.IsClient, ClientPollInterval, time, cancellationToken);
        }
    }

    /// <summary>Watches the singleton lease, and acquires it when it becomes available.</summary>
    /// <returns>The acquired lease; null if this agent is a cluster client, and the leader monitors reachability and reports no store fault.</returns>
    private async Task<HeldLease?> CompeteAsync(CancellationToken cancellationToken)
    {
        var held = new HeldLease(store, SingletonLeaseRecord.LeaseName, settings.LeaseDuration, time,
            lease => SingletonLeaseRecord.TryDecode(lease.Value.Span) is { } holder && holder with { StoreFault = null, MonitorsReachability = false } == self);
        var watcher = new LeaseWatcher(store, SingletonLeaseRecord.LeaseName, time, log);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watch = watcher.RunAsync(watching.Token);
        var forwarding = placement?.Changed.ForwardAsync(watcher.Changed, watching.Token) ?? Task.CompletedTask;
        long? freeSince = null;
        try
        {
            while (true)
            {
                var seen = watcher.Changed.Count;
                if (ObserveLeader(watcher.Observer) is { MonitorsReachability: true, StoreFault: null } && placement is { IsClient: true })
                    return null;
                TimeSpan? wait = watcher.Observer.HasSynced ? TimeUntilAcquire(watcher.Observer, held, ref freeSince) : null;
                if (wait <= TimeSpan.Zero)
                {
                    _wasCandidate = placement?.IsCandidate(self.Node);
                    if (await held.PutAsync(BuildLeaseRecord().Encode(), cancellationToken) is LeaseAcquireResult.Held)
                        return held;
                    wait = TimeSpan.FromSeconds(1);
                }
                await watcher.WaitAsync(seen, wait, cancellationToken);
            }
        }
        finally
        {
            watching.Cancel();
            await watch;
            await forwarding;
        }
    }

    /// <summary>Decides when this node may take the lease, and sets the version that its write will expect.</summary>
    /// <param name="freeSince">When the lease was first seen absent or expired.</param>
    /// <returns>The remaining wait if nothing changes; zero or less to take the lease now.</returns>
    private TimeSpan TimeUntilAcquire(LeaseObserver observer, HeldLease held, ref long? freeSince)
    {
        var observed = observer.Snapshot().FirstOrDefault(o => o.Lease.Name == SingletonLeaseRecord.LeaseName);
        held.SetExpectedVersion(observed?.Lease.Version ?? 0);
        var holder = observed is null ? null : SingletonLeaseRecord.TryDecode(observed.Lease.Value.Span);
        // The holder is this agent, or an earlier incarnation of it, which has already lost the node lease.
        if (holder?.Uid == self.Uid && holder.Incarnation <= self.Incarnation)
            return TimeSpan.Zero;
        if (observed is null or { Liveness: LeaseLiveness.Expired })
        {
            freeSince ??= time.GetTimestamp();
            // The preferred candidate goes first, then the other cluster members, and the cluster clients last.
            var leasesToWait = 0;
            if (placement is { IsClient: true })
                leasesToWait = 3;
            else if (placement?.IsPreferred(self.Node) is false)
                leasesToWait = 1;
            return settings.LeaseDuration * leasesToWait - time.GetElapsedTime(freeSince.Value);
        }
        freeSince = null;
        // Take over early only if renewals have stopped too. A leader that is merely partitioned from the other agents keeps renewing.
        return holder is not null && placement?.IsPreferred(self.Node) is true && placement.IsCandidate(holder.Node) is false
            ? TakeoverTimeout - observed.SinceRenewal
            : observed.Lease.Duration - observed.SinceRenewal;
    }

    private SingletonLeaseRecord BuildLeaseRecord()
    {
        var record = self with { StoreFault = _storeFault, MonitorsReachability = reachability is { IsWatching: true } };
        reachability?.SetLeader(record);
        return record;
    }

    /// <returns>The leader's record; null if there is no leader.</returns>
    private SingletonLeaseRecord? ObserveLeader(LeaseObserver observer)
    {
        var holder = observer.Snapshot().Where(o => o.Liveness != LeaseLiveness.Expired)
            .Select(o => SingletonLeaseRecord.TryDecode(o.Lease.Value.Span)).FirstOrDefault();
        // Keep the previous value while there is no leader, because the next one usually reports the same.
        if (holder is not null)
            reachability?.SetLeader(holder);
        ReportFaults(holder?.StoreFault is { } fault ? $"the leader, node {holder.Node}, can't write to the cluster store: {fault}" : null);
        return holder;
    }

    private async Task LeadAsync(HeldLease held, CancellationToken cancellationToken)
    {
        using var termSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watcher = new LeaseWatcher(store, NodeLeaseRecord.Prefix, time, log);
        await using var entities = new ClusterEntities(actors(), ClusterEntities.Singletons, store, settings.Cluster, settings.Streams,
            new NodeRef(self.Node, self.Uid), self.Incarnation, () => held.IsWithinRenewDeadline);
        var nodes = nodeObjects?.Invoke();
        var reconciler = new LeaderReconciler(
            new LeaderTerm(settings, entities, nodes, watcher.Changed, time), store, self, watcher, reachability, controllers);
        Task?[] tasks =
        [
            placement?.WhenExcludedAsync(self.Node, _wasCandidate, termSource.Token),
            RenewAsync(held, termSource.Token),
            watcher.RunAsync(termSource.Token),
            reconciler.WatchStreamsAsync(termSource.Token),
            reachability?.Changed.ForwardAsync(watcher.Changed, termSource.Token),
            settings.Dependencies?.Changed.ForwardAsync(watcher.Changed, termSource.Token),
            nodes?.RunAsync(termSource.Token),
            nodes?.Changed.ForwardAsync(watcher.Changed, termSource.Token),
            .. reconciler.Controllers.Select(controller => controller.WatchAsync(termSource.Token)),
            reconciler.RunAsync(held, ReportFaults, termSource.Token),
        ];
        // The term ends when any of these tasks ends, however it ends.
        await Task.WhenAll(tasks.OfType<Task>().Select(task => EndTermAfter(task, termSource)));
    }

    private static async Task EndTermAfter(Task task, CancellationTokenSource termSource)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException) when (termSource.IsCancellationRequested)
        {
            return;
        }
        finally
        {
            termSource.Cancel();
        }
    }

    private async Task RenewAsync(HeldLease held, CancellationToken cancellationToken)
    {
        var failures = new FailureStreak();
        while (held.IsWithinRenewDeadline)
        {
            var pause = held.SinceConfirmed < settings.LeaseDuration / 6 ? settings.LeaseDuration / 5 : settings.LeaseDuration / 12;
            await Task.Delay(pause, time, cancellationToken);
            switch (await held.PutAsync(BuildLeaseRecord().Encode(), cancellationToken))
            {
                case LeaseAcquireResult.LeaseLost lost:
                    var holder = lost.Current is { } lease ? SingletonLeaseRecord.TryDecode(lease.Value.Span)?.Node : null;
                    if (holder is { } node)
                        log.LogInformation("node {Node} has taken over the singleton lease", node);
                    else
                        log.LogInformation("the singleton lease was deleted or is unreadable");
                    return;
                case LeaseAcquireResult.Unknown unknown:
                    if (failures.RecordFailure())
                        log.LogInformation("the singleton lease was not renewed: {Reason}", unknown.Reason);
                    break;
                default:
                    failures.Reset();
                    break;
            }
        }
        log.LogInformation("the singleton lease could not be renewed in time");
    }

    // The caller's token is not used, because a graceful shutdown has already cancelled it and must still release the lease. The store's timeout limits
    // this call.
    private async Task ReleaseAsync(HeldLease held)
    {
        if (await held.DeleteAsync(CancellationToken.None) is { } error)
            log.LogInformation("the singleton lease could not be released, so the next leader waits until it expires: {Reason}", error);
    }

    private void SetRole(bool isLeader)
    {
        Status = new SingletonStatus(isLeader, time.GetUtcNow(), []);
        if (isLeader)
            log.LogInformation("this node is now the leader, and runs the cluster singletons");
        else
            log.LogInformation("this node is no longer the leader");
    }

    private void ReportFaults(ImmutableArray<string> faults, string? storeFault)
    {
        foreach (var fault in faults.Except(Status.Faults))
            log.LogInformation("the leader found a problem: {Reason}", fault);
        Status = Status with { Faults = faults };
        ReportFaults(storeFault);
    }

    private void ReportFaults(string? storeFault)
    {
        if (storeFault == _storeFault)
            return;
        _storeFault = storeFault;
        StoreFaulted(storeFault);
    }
}

/// <summary>This node's leadership status.</summary>
/// <param name="IsLeader">Whether this node is the leader.</param>
/// <param name="Faults">The errors of the last reconciliation round; empty on other nodes.</param>
public sealed record SingletonStatus(bool IsLeader, DateTimeOffset Since, ImmutableArray<string> Faults);

/// <summary>The value of the <c>singleton</c> lease, which identifies the leader.</summary>
/// <param name="StoreFault">Why the leader can't append to the cluster's streams; null while it can.</param>
public sealed record SingletonLeaseRecord(NodeName Node, string Uid, long Incarnation, string? StoreFault = null)
{
    /// <summary>Whether the leader monitors reachability in the Akka cluster, which lets reachable nodes use long leases.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonPropertyName("isListening")]
    public bool MonitorsReachability { get; init; }

    public const string LeaseName = "singleton";

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.SingletonLeaseRecord);

    /// <returns>Null if this release can't parse the value.</returns>
    public static SingletonLeaseRecord? TryDecode(ReadOnlySpan<byte> value)
    {
        try
        {
            return JsonSerializer.Deserialize(value, ClusterJson.Default.SingletonLeaseRecord);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
