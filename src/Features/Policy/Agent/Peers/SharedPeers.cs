using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Provides peer sets (the addresses that policy selectors match). The leader watches all pods and computes them; other agents subscribe.</summary>
/// <remarks>
/// <para>
/// The last received sets stay in effect while no agent sends updates. An agent that has never received a set watches the pods itself after a few
/// seconds, and so does one that can't reach any other. Both delays grow with the cluster: thousands of agents listing all pods at once would be worse than
/// stale sets. An agent that can reach others waits for minutes, because updates will resume.
/// </para>
/// <para>For the addresses of local pods, this agent's own data overrides received sets. Lives on the event loop.</para>
/// </remarks>
internal sealed class SharedPeers
{
    /// <summary>From this many nodes on, listing all pods takes seconds. The leader's successor then copies them in advance, and watches them.</summary>
    public const int MinNodesForStandby = 500;

    /// <summary>How long the pod watch continues after it is last needed. During a handover, the successor is briefly neither standby nor leader.</summary>
    private static readonly TimeSpan PodRetention = TimeSpan.FromMinutes(1);

    /// <summary>The average interval between two agents listing the pods if none receives updates.</summary>
    private static readonly TimeSpan ListSpacing = TimeSpan.FromMilliseconds(40);

    /// <summary>The delay per node before the first agent lists the pods, up to <see cref="MaxGrace"/>. A failover or a restart takes less.</summary>
    private static readonly TimeSpan GracePerNode = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MaxGrace = TimeSpan.FromMinutes(1);

    /// <summary>How long a cluster member keeps serving its cluster clients without updates from the leader. Then they try other members.</summary>
    private static readonly TimeSpan RelayTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly WatchedPeers _watched;
    private readonly IPeerSource? _remote;
    private readonly Func<bool> _isLeader;
    private readonly TimeProvider _time;
    private readonly Func<double> _jitter;
    private readonly PeerPublisher _publisher;
    private readonly PeerSubscription _subscription;
    private readonly HashSet<PeerSelector> _wanted = [];
    private readonly Dictionary<CancellationTokenSource, bool> _streams = [];
    private readonly ChangeSignal _wake = new();
    private ImmutableSortedSet<PeerSelector> _localSelectors = [];
    private long? _disconnectedSince;
    private long? _podsNeededAt;
    private double _jitterFactor;

    /// <param name="remote">Null if no other agent can be queried.</param>
    /// <param name="jitter">Returns a new number from 0 to 1 on each call.</param>
    public SharedPeers(WatchedPeers watched, IPeerSource? remote, Func<bool> isLeader, TimeProvider time, ILogger<SharedPeers> log, Func<double> jitter)
    {
        (_watched, _remote, _isLeader, _time, _jitter, _jitterFactor) = (watched, remote, isLeader, time, jitter, jitter());
        _publisher = new PeerPublisher(Members, UpdateWanted, time);
        _subscription = new PeerSubscription(remote, WatchedMembers, OnReceived, time) { ConnectionChanged = _wake.Raise };
        if (remote is not null)
            watched.CopyPods = new PodIndexHandover(remote, () => IsStandby, time, log).CopyAsync;
    }

    /// <summary>How long an agent of a small cluster waits to receive a set for the first time.</summary>
    public static TimeSpan FirstResponseTimeout { get; } = TimeSpan.FromSeconds(5);

    /// <summary>The minimum time for which an agent trusts received peer sets after the last contact.</summary>
    public static TimeSpan MinTrustPeriod { get; } = TimeSpan.FromMinutes(3);

    public Action<PeerSelector, string?>? Changed { get; set; }

    /// <summary>How many nodes the cluster has.</summary>
    public Func<int> NodeCount { get; init; } = () => 1;

    /// <summary>Whether the cluster has any policy.</summary>
    public Func<bool> HasPolicies { get; init; } = () => true;

    /// <summary>Returns the members of a set that a previous agent on this node received; null if there are none.</summary>
    public Func<string, ImmutableSortedSet<PolicyPeer>?> CachedMembers { get; init; } = _ => null;

    /// <summary>Whether this agent watches all pods itself.</summary>
    public bool IsWatching => _watched.IsWatching;

    /// <inheritdoc cref="WatchedPeers.PodSnapshot"/>
    public InformerSnapshot<WatchedPod>? PodSnapshot => _watched.PodSnapshot;

    private bool IsLargeCluster => NodeCount() >= MinNodesForStandby;

    private bool IsStandby => IsLargeCluster && !_isLeader() && _remote is { IsNextLeader: true };

    private TimeSpan TimeWithoutUpdates => _disconnectedSince is { } since ? _time.GetElapsedTime(since) : TimeSpan.Zero;

    public void Follow(ImmutableSortedSet<PeerSelector> selectors)
    {
        var changed = _localSelectors.SymmetricExcept(selectors);
        _localSelectors = selectors;
        UpdateWanted(changed);
    }

    public ImmutableSortedSet<PolicyPeer>? Members(PeerSelector selector) =>
        WatchedMembers(selector) ?? (_subscription.Members.GetValueOrDefault(selector) is { } received ? _watched.ApplyLocalPods(selector, received) : null);

    public void SetLocalPod(PodInfo pod)
    {
        _watched.SetLocalPod(pod);
        // Other agents may still attribute an address to its previous pod.
        foreach (var (selector, received) in _subscription.Members.ToArray())
        {
            if (selector.Scope is not null && WatchedPeers.MembersOfPod(received, selector, pod).Any())
                NotifyChanged(selector, $"Pod {pod.Namespace}/{pod.Name} changed");
        }
    }

    public void RemoveLocalPod(string ns, string name) => _watched.RemoveLocalPod(ns, name);

    public void SetNamespace(string name, ImmutableSortedDictionary<string, string>? labels) => _watched.SetNamespace(name, labels);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _watched.IsWatching = false;
        _watched.Changed = NotifyChanged;
        await TaskGroup.RunAsync(
            token => [_watched.RunAsync(token), SelectSourceAsync(token), _publisher.RunAsync(token), _subscription.RunAsync(token)], cancellationToken);
    }

    /// <summary>Streams the members of the sets to another agent while this one can. Call this on the event loop, where lines are also written.</summary>
    /// <param name="sets">Each set's name, and the digest of the members that the client has; null: it has none.</param>
    /// <param name="leaderOnly">Whether only the leader may answer.</param>
    /// <returns>False immediately if this agent can't answer.</returns>
    public Task<bool> ServeAsync(
        ImmutableSortedDictionary<string, string?> sets, bool leaderOnly, Func<IReadOnlyList<PolicyPeersLine>, Task> write, CancellationToken cancellationToken)
    {
        if (!CanServe(leaderOnly))
            return Task.FromResult(false);
        var stream = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        return TrackStreamAsync(stream, leaderOnly, _publisher.ServeAsync(sets, write, stream.Token), cancellationToken);
    }

    /// <summary>Tracks a stream until it ends. A separate method, so that the request's sets can be garbage-collected meanwhile.</summary>
    private async Task<bool> TrackStreamAsync(CancellationTokenSource stream, bool leaderOnly, Task serving, CancellationToken cancellationToken)
    {
        _streams.Add(stream, leaderOnly);
        try
        {
            await serving;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The subscriber retries with another agent.
        }
        finally
        {
            _streams.Remove(stream);
            stream.Dispose();
        }
        return true;
    }

    /// <summary>Whether this agent may serve peer sets.</summary>
    /// <remarks>Only cluster members relay, and they query only the leader. Two agents that relayed each other's data would trust it forever.</remarks>
    private bool CanServe(bool leaderOnly) => _isLeader() || !leaderOnly && _remote is { IsMember: true } && (IsWatching || TimeWithoutUpdates < RelayTimeout);

    private ImmutableSortedSet<PolicyPeer>? WatchedMembers(PeerSelector selector) => IsWatching ? _watched.Members(selector) : null;

    /// <summary>Follows or drops sets whose use has changed.</summary>
    private void UpdateWanted(IEnumerable<PeerSelector> selectors)
    {
        var (added, removed) = (new List<PeerSelector>(), new List<PeerSelector>());
        foreach (var selector in selectors)
        {
            var isWanted = _localSelectors.Contains(selector) || _publisher.Serves(selector);
            if (isWanted ? _wanted.Add(selector) : _wanted.Remove(selector))
                (isWanted ? added : removed).Add(selector);
        }
        if (added.Count + removed.Count == 0)
            return;
        _watched.Follow(added, removed);
        added.ForEach(selector => _subscription.Add(selector, CachedMembers(selector.ToString())));
        removed.ForEach(selector => _subscription.Remove(selector));
        _wake.Raise();
    }

    /// <summary>Watches all pods if no other agent does so for this one.</summary>
    private async Task SelectSourceAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (isLeader, wasWatching) = (_isLeader(), IsWatching);
            var isConnected = _subscription.IsConnected;
            _subscription.IsPaused = isLeader;
            _disconnectedSince = isConnected || _wanted.Count == 0 ? null : _disconnectedSince ?? _time.GetTimestamp();
            if ((IsStandby || isLeader && IsLargeCluster) && HasPolicies())
                _podsNeededAt = _time.GetTimestamp();
            _watched.AlwaysWatchesPods = _podsNeededAt is { } at && _time.GetElapsedTime(at) < PodRetention;
            _watched.IsWatching = _watched.AlwaysWatchesPods
                || _wanted.Count > 0 && (isLeader || _remote is null || !isConnected && (wasWatching || ShouldFallBackToWatch()));
            if (wasWatching && !IsWatching)
            {
                foreach (var selector in _wanted.ToArray())
                    NotifyChanged(selector, null);
            }
            foreach (var (stream, _) in _streams.Where(s => !CanServe(leaderOnly: s.Value)).ToArray())
                stream.Cancel();
            await _wake.NextAsync(PollInterval, _time, cancellationToken);
        }
    }

    private bool ShouldFallBackToWatch()
    {
        var listDelay = Min(NodeCount() * GracePerNode, MaxGrace) + NodeCount() * _jitterFactor * ListSpacing;
        // The serving agent may lack permission to read EndpointSlices, and then the other agents would lack it too.
        var hasAllSets = _wanted.All(s => _subscription.Members.ContainsKey(s) || s.IsApiServer && _subscription.WasConnected);
        var trustPeriod = MinTrustPeriod * (1 + _jitterFactor);
        var firstResponseDelay = listDelay > FirstResponseTimeout ? listDelay : FirstResponseTimeout;
        var connectedDelay = hasAllSets ? trustPeriod : firstResponseDelay;
        if (TimeWithoutUpdates < Min(trustPeriod, _remote!.IsDisconnected ? listDelay : connectedDelay))
            return false;
        _jitterFactor = _jitter();
        return true;

        static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
    }

    private void OnReceived(PeerSelector selector, string? reason)
    {
        if (WatchedMembers(selector) is null)
            NotifyChanged(selector, reason);
    }

    private void NotifyChanged(PeerSelector selector, string? reason)
    {
        if (_localSelectors.Contains(selector))
            Changed?.Invoke(selector, reason);
        _publisher.NotifyChanged(selector, reason);
    }
}
