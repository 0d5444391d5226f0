using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Tracks which agents are reachable in the Akka cluster, so that their nodes can renew their leases less often.</summary>
/// <remarks>
/// Only leases determine liveness; this class just reduces the load on the store. A reachable node writes a long lease, which the leader shortens when the
/// node becomes unreachable. Thread-safe.
/// </remarks>
public sealed class ReachableAgents(TimeProvider time)
{
    /// <summary>The lease duration of a reachable node.</summary>
    public static TimeSpan LeaseDuration { get; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// The minimum time for which an agent is unreachable before its lease is shortened. Both sides of a partition detect it within seconds of each other,
    /// so a running agent has switched to a short lease by then.
    /// </summary>
    internal static TimeSpan UnreachableTimeout { get; } = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _unreachableSince = new(StringComparer.Ordinal);
    private IReadOnlySet<string>? _reachable;
    private long _watchingSince;
    private bool _isSelfReachable;
    private NodeName? _watchingLeader;

    /// <summary>Raised when reachability, or the leader's monitoring of it, may have changed.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether this node may use a long lease: its agent is reachable, and the leader monitors reachability.</summary>
    /// <remarks>The leader must be reachable too. On the other side of a partition, it would shorten the lease even if this side is the majority.</remarks>
    public bool AllowsLongLease
    {
        get
        {
            lock (_gate)
                return _isSelfReachable && _watchingLeader is { } leader && _reachable?.Contains(leader.Value) != false;
        }
    }

    /// <summary>Whether this agent knows which other agents are reachable.</summary>
    internal bool IsWatching
    {
        get
        {
            lock (_gate)
                return _reachable is not null;
        }
    }

    /// <param name="isSelfReachable">Whether the other agents reach this one.</param>
    /// <param name="reachable">The nodes whose agents are reachable; null if unknown.</param>
    public void Update(bool isSelfReachable, IReadOnlySet<string>? reachable)
    {
        lock (_gate)
        {
            if (isSelfReachable == _isSelfReachable && (reachable is null ? _reachable is null : _reachable?.SetEquals(reachable) == true))
                return;
            var now = time.GetTimestamp();
            if (reachable is null || _reachable is null)
            {
                _unreachableSince.Clear();
                _watchingSince = now;
            }
            else
            {
                foreach (var node in reachable)
                    _unreachableSince.Remove(node);
                foreach (var node in _reachable.Except(reachable))
                    _unreachableSince[node] = now;
            }
            (_isSelfReachable, _reachable) = (isSelfReachable, reachable);
        }
        Changed.Raise();
    }

    /// <summary>Records who leads, and whether it monitors reachability, according to the singleton lease.</summary>
    internal void SetLeader(SingletonLeaseRecord leader)
    {
        NodeName? watchingLeader = leader.MonitorsReachability ? leader.Node : null;
        lock (_gate)
        {
            if (_watchingLeader == watchingLeader)
                return;
            _watchingLeader = watchingLeader;
        }
        Changed.Raise();
    }

    /// <summary>How long a node's agent has been unreachable; null if it is reachable, or if that is unknown.</summary>
    internal TimeSpan? UnreachableFor(NodeName node)
    {
        lock (_gate)
        {
            return _reachable is null || _reachable.Contains(node.Value)
                ? null
                : time.GetElapsedTime(_unreachableSince.GetValueOrDefault(node.Value, _watchingSince));
        }
    }
}
