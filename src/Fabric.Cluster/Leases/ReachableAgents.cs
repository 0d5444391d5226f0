using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Whose agents the cluster of agents hears of. A node that is heard of renews its lease seldom.</summary>
/// <remarks>
/// Leases alone decide who is alive. This only spares the store most of their renewals: a node that is heard of writes a long lease, and the node with
/// the singletons cuts that short when it hears of it no longer. Any thread may use it.
/// </remarks>
public sealed class ReachableAgents(TimeProvider time)
{
    /// <summary>How long the lease of a node lasts that is heard of.</summary>
    public static TimeSpan LeaseDuration { get; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// How long an agent may be silent before its lease is cut short, at least. Both ends of a cut notice it within seconds of each other, and one that
    /// lives renews a short lease by then.
    /// </summary>
    internal static TimeSpan SilenceAllowed { get; } = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _silentSince = new(StringComparer.Ordinal);
    private IReadOnlySet<string>? _heard;
    private long _since;
    private bool _isHeardHere;
    private bool _isHolderListening;

    /// <summary>Raised when any of this may have changed.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether this node's lease may be renewed seldom: its agent is heard of, and the node with the singletons listens.</summary>
    public bool IsHeardHere
    {
        get
        {
            lock (_gate)
                return _isHeardHere && _isHolderListening;
        }
    }

    /// <summary>Whether this agent hears of the others.</summary>
    internal bool IsListening
    {
        get
        {
            lock (_gate)
                return _heard is not null;
        }
    }

    /// <param name="isHeardHere">Whether the others hear of this agent.</param>
    /// <param name="heard">The nodes whose agents are heard of; null if this agent can't tell.</param>
    public void Hear(bool isHeardHere, IReadOnlySet<string>? heard)
    {
        lock (_gate)
        {
            if (isHeardHere == _isHeardHere && (heard is null ? _heard is null : _heard?.SetEquals(heard) == true))
                return;
            var now = time.GetTimestamp();
            if (heard is null || _heard is null)
            {
                _silentSince.Clear();
                _since = now;
            }
            else
            {
                foreach (var node in heard)
                    _silentSince.Remove(node);
                foreach (var node in _heard.Except(heard))
                    _silentSince[node] = now;
            }
            (_isHeardHere, _heard) = (isHeardHere, heard);
        }
        Changed.Raise();
    }

    /// <summary>Called with what the lease of the singletons says.</summary>
    internal void Follow(bool isHolderListening)
    {
        lock (_gate)
        {
            if (_isHolderListening == isHolderListening)
                return;
            _isHolderListening = isHolderListening;
        }
        Changed.Raise();
    }

    /// <summary>How long this agent has not heard of a node's; null if it does, or can't tell.</summary>
    internal TimeSpan? SilenceOf(NodeName node)
    {
        lock (_gate)
        {
            return _heard is null || _heard.Contains(node.Value)
                ? null
                : time.GetElapsedTime(_silentSince.GetValueOrDefault(node.Value, _since));
        }
    }
}
