using System.Collections.Immutable;
using System.Text;
using Fabric.Actors;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.Cluster;

/// <summary>
/// The leader's reconciliation loop for one term. Each round derives members from leases, pod CIDRs from members, and VTEP meshes from both, then runs the
/// features' controllers.
/// </summary>
/// <remarks>
/// Every command is idempotent, so the next round, on this leader or its successor, completes an interrupted one. Changes are batched: a thousand nodes
/// that join at once take a few commits.
/// </remarks>
internal sealed class LeaderReconciler
{
    /// <summary>A round waits until no change has come for this long, so that nodes that join together share a commit.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum time for which continuous changes delay a round.</summary>
    private static readonly TimeSpan MaxDebounceDelay = TimeSpan.FromSeconds(1);

    private readonly LeaderTerm _term;
    private readonly IClusterStore _store;
    private readonly LeaseWatcher _watcher;
    private readonly MembershipController _members;
    private readonly PodCidrController _podCidrs;
    private readonly ImmutableArray<MeshController> _meshes;
    private readonly LeaseCleaner _leases;
    private readonly RepeatLimiter _repeatLimiter;
    private readonly ChangeSignal _roundEnded = new();
    private readonly HashSet<ClusterEntity> _staleEntities = [];

    /// <param name="reachability">The agents that are reachable in the Akka cluster; null without that cluster.</param>
    public LeaderReconciler(LeaderTerm term, IClusterStore store, SingletonLeaseRecord self, LeaseWatcher watcher, ReachableAgents? reachability,
        IEnumerable<SingletonControllerFactory> controllers)
    {
        (_term, _store, _watcher) = (term, store, watcher);
        var leases = new NodeLeases(watcher.Observer);
        _members = new MembershipController(term, self, leases);
        _podCidrs = new PodCidrController(term);
        _meshes = [.. term.Settings.Meshes.Select(m => new MeshController(term, m, VtepMesh.Id(m.Network)))];
        _leases = new LeaseCleaner(term, store, leases, self.Node, reachability);
        Controllers = [.. controllers.Select(create => create(term))];
        term.RangeOwners = Controllers.OfType<IRangeOwner>();
        _staleEntities.UnionWith(term.Entities.Shared);
        _repeatLimiter = new RepeatLimiter(term.Time);
        // Detect repeated events by their descriptions, because their payloads differ in the timestamp.
        term.Entities.EventWritten += (stream, e) => _repeatLimiter.RecordWrite(stream, () => Encoding.UTF8.GetBytes(e.Describe()));
    }

    /// <summary>The features' controllers, in the order in which each round runs them.</summary>
    public ImmutableArray<ISingletonController> Controllers { get; }

    /// <summary>Reconciles until cancelled, until the singleton lease may have expired, or until a stream needs a newer release.</summary>
    /// <param name="reportFaults">Receives each round's faults, and why the store refuses events.</param>
    public async Task RunAsync(HeldLease held, Action<ImmutableArray<string>, string?> reportFaults, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _watcher.Changed.Count;
            var wait = _watcher.Observer.NextExpiry();
            if (_watcher.Observer.HasSynced)
            {
                // After a process pause all leases look expired, including the leader's own. It must not mark other nodes unreachable then.
                if (!held.IsWithinRenewDeadline)
                    return;
                wait = MinDelay(wait, await ReconcileAsync(cancellationToken));
                reportFaults([.. _term.Faults, .. _repeatLimiter.Faults], _term.StoreFault);
                _roundEnded.Raise();
                // Step down, because another node may run a release that can read the stream.
                if (_term.Entities.Shared.Any(e => e.StallReason is not null))
                    return;
            }
            // A controller that writes the same events again and again is reported as a fault. Schedule another round then, which can clear the fault.
            await _watcher.WaitAsync(seen, _repeatLimiter.LoopingStreams is [] ? wait : MinDelay(wait, RepeatLimiter.Delay), cancellationToken);
            // Throttle such a controller. Every node copies the cluster's events, so they would push older history out of all journals.
            foreach (var stream in _repeatLimiter.LoopingStreams)
                await _repeatLimiter.WaitAsync(stream, cancellationToken);
            await DebounceAsync(cancellationToken);
        }
    }

    /// <summary>Watches for other nodes' changes of the streams, until cancelled.</summary>
    public Task WatchStreamsAsync(CancellationToken cancellationToken) => new StreamChangeWatcher(_store, _term.Entities, _roundEnded, _term.Time, entity =>
    {
        _staleEntities.Add(entity);
        _watcher.Changed.Raise();
    }).RunAsync(cancellationToken);

    private async Task DebounceAsync(CancellationToken cancellationToken)
    {
        var began = _term.Time.GetTimestamp();
        long seen;
        do
        {
            seen = _watcher.Changed.Count;
            await Task.Delay(DebounceDelay, _term.Time, cancellationToken);
        }
        while (_watcher.Changed.Count != seen && _term.Time.GetElapsedTime(began) < MaxDebounceDelay);
    }

    /// <returns>When to try again; null if there is nothing left to do.</returns>
    private async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        _term.BeginRound();
        var retry = await RefreshAsync(cancellationToken)
            ?? await _members.ReconcileAsync(cancellationToken)
            ?? await _podCidrs.ReconcileAsync(cancellationToken);
        // A lasting failure, such as exhausted pod CIDRs, must not block the later steps. After a transient one, they wait for the quick retry.
        if (retry is null || retry == SlowRetryAfter)
        {
            foreach (var mesh in _meshes)
                retry = MinDelay(retry, await mesh.SyncDefaultAsync(cancellationToken));
            foreach (var controller in Controllers)
                retry = MinDelay(retry, await controller.ReconcileAsync(cancellationToken));
            await _leases.DeleteLeasesAsync(cancellationToken);
            retry = MinDelay(retry, await _members.FinalizeUpgradeAsync(cancellationToken));
        }
        retry = MinDelay(retry, await _leases.ShortenLeasesAsync(cancellationToken));
        _term.Nodes?.SetAbsentAgents(AbsentAgent.Of(_term.Members));
        return MinDelay(retry, _members.NextRemoval);
    }

    /// <summary>Reads other nodes' new events. A decision without events appends nothing, so no write conflict would reveal a stale state.</summary>
    private async Task<TimeSpan?> RefreshAsync(CancellationToken cancellationToken)
    {
        if (_staleEntities.Count == 0)
            return null;
        // One command may write to several shared streams, so these are read together.
        var outdated = _term.Entities.Shared.Union(_term.Entities.All.Where(_staleEntities.Contains)).ToList();
        _staleEntities.Clear();
        foreach (var entity in outdated)
        {
            if (await entity.RefreshAsync(cancellationToken) is not AskResult.Unavailable { IsStoreFault: true } fault)
                continue;
            _staleEntities.UnionWith(outdated);
            return _term.ReportAndRequeue(fault);
        }
        return null;
    }
}
