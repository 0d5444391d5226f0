using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Lets the leader watch all pods, and follows the sets that the leader computes.</summary>
/// <remarks>
/// <para>
/// The last received members stay in effect while no agent sends updates. An agent that has never received a set watches the pods itself after a few
/// seconds. So does an agent that can't reach any other, after a delay that grows with the cluster: thousands of agents listing all pods at once would be
/// worse than stale members. An agent that can reach others waits for minutes, because updates will resume.
/// </para>
/// <para>Other agents never decide which pod owns the address of a local pod. Lives on the event loop.</para>
/// </remarks>
/// <param name="others">Null if no other agent can be queried.</param>
/// <param name="jitter">Returns a new number from 0 to 1 on each call.</param>
internal sealed class SharedPeers(WatchedPeers watched, IPeerSource? others, Func<bool> isSingleton, TimeProvider time, Func<double> jitter)
    : IPeerSets
{
    /// <summary>How long an agent waits to receive a set for the first time.</summary>
    public static TimeSpan FirstWithin { get; } = TimeSpan.FromSeconds(5);

    /// <summary>The minimum time for which it trusts received members after the last contact.</summary>
    public static TimeSpan HoldsFor { get; } = TimeSpan.FromMinutes(3);

    /// <summary>The average interval between two agents listing the pods if all agents are cut off from each other.</summary>
    private static readonly TimeSpan BetweenLists = TimeSpan.FromMilliseconds(40);

    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    /// <summary>Changes within this interval are sent together.</summary>
    private static readonly TimeSpan SettleFor = TimeSpan.FromMilliseconds(30);

    /// <summary>The maximum number of members compared in order to send several changes separately. Above it, only the combined change is sent.</summary>
    private const int MaxCompared = 100_000;

    private readonly Dictionary<PeerSelector, ImmutableSortedSet<PolicyPeer>> _told = [];
    private readonly Dictionary<PeerSelector, Served> _served = [];
    private readonly Dictionary<PeerSelector, List<(ImmutableSortedSet<PolicyPeer>? Members, string? Because)>> _dirty = [];
    private readonly AsyncSignal _wake = new();
    private readonly AsyncSignal _wants = new();
    private readonly AsyncSignal _changes = new();
    private readonly ChangeSignal _steps = new();
    private ImmutableSortedSet<PeerSelector> _own = [];
    private ImmutableSortedSet<PeerSelector> _wanted = [];
    private CancellationTokenSource? _question;
    private bool _isTold;
    private bool _wasTold;
    private long? _aloneSince;
    private double _timeout = 1 + jitter();

    private sealed class Served
    {
        public int Readers { get; set; }

        /// <summary>Null until the members are known.</summary>
        public PeerSetHistory? Trail { get; set; }
    }

    public Action<PeerSelector, string?>? Changed { get; set; }

    /// <summary>How many nodes the cluster has.</summary>
    public Func<int> Nodes { get; init; } = () => 1;

    /// <summary>Returns the members of a set that a previous agent on this node received; null if there are none.</summary>
    public Func<string, ImmutableSortedSet<PolicyPeer>?> Remembered { get; init; } = _ => null;

    /// <summary>Whether this agent watches all pods itself.</summary>
    public bool IsWatching => watched.IsWatching;

    /// <inheritdoc cref="WatchedPeers.AreServicesForbidden"/>
    public bool AreServicesForbidden => watched.AreServicesForbidden;

    public void Follow(ImmutableSortedSet<PeerSelector> selectors)
    {
        _own = selectors;
        Want();
    }

    public ImmutableSortedSet<PolicyPeer>? Members(PeerSelector selector) => watched.IsWatching && watched.Members(selector) is { } all ? all
        : _told.TryGetValue(selector, out var told) ? watched.Correct(selector, told)
        : null;

    public void SetOwn(PodInfo pod)
    {
        watched.SetOwn(pod);
        // Other agents may still attribute an address to its previous pod.
        foreach (var (selector, told) in _told.ToArray())
        {
            if (selector.Scope is not null && WatchedPeers.In(told, selector, pod).Any())
                Heard(selector, $"Pod {pod.Namespace}/{pod.Name} changed");
        }
    }

    public void RemoveOwn(string ns, string name) => watched.RemoveOwn(ns, name);

    public void SetNamespace(string name, ImmutableSortedDictionary<string, string>? labels) => watched.SetNamespace(name, labels);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        watched.IsWatching = false;
        watched.Changed = Heard;
        await TaskGroup.RunAsync(term => [watched.RunAsync(term), ChooseAsync(term), AskAsync(term), StepAsync(term)], cancellationToken);
    }

    /// <summary>Streams the members of the sets to another agent until cancelled. Call this on the event loop, where lines are also written.</summary>
    /// <param name="sets">Each set's name, and the digest of the members that the client has; null: it has none.</param>
    /// <param name="isForAll">Whether only the leader may answer.</param>
    /// <returns>False immediately if this agent can't answer.</returns>
    public async Task<bool> TellAsync(
        ImmutableSortedDictionary<string, string?> sets, bool isForAll, Func<IReadOnlyList<PolicyPeersLine>, Task> write, CancellationToken cancellationToken)
    {
        // Two agents that relay each other's data would keep trusting it forever.
        if (!isSingleton() && (isForAll || !_isTold))
            return false;
        var readers = sets.Select(s => new Reader(PeerSelector.Parse(s.Key), s.Value)).ToArray();
        foreach (var reader in readers)
        {
            if (!_served.TryGetValue(reader.Selector, out var served))
                _served[reader.Selector] = served = new Served();
            served.Readers++;
            // This agent may already follow the set, in which case nothing else would start its history.
            _dirty.TryAdd(reader.Selector, []);
        }
        _changes.Set();
        Want();
        try
        {
            // Signals that this agent has accepted the request.
            await write([]);
            while (true)
            {
                var seen = _steps.Count;
                var lines = readers.SelectMany(r => r.Next(_served[r.Selector].Trail)).ToList();
                if (lines.Count > 0)
                    await write(lines);
                else
                    await _steps.WaitAsync(seen, cancellationToken);
                if (!isSingleton() && (isForAll || !_isTold))
                    return true;
            }
        }
        finally
        {
            foreach (var reader in readers)
            {
                if (--_served[reader.Selector].Readers == 0)
                    _served.Remove(reader.Selector);
            }
            Want();
        }
    }

    private void Want()
    {
        var wanted = _own.Union(_served.Keys);
        if (wanted.SetEquals(_wanted))
            return;
        _wanted = wanted;
        watched.Follow(wanted);
        foreach (var selector in _told.Keys.Where(s => !wanted.Contains(s)).ToList())
            _told.Remove(selector);
        foreach (var selector in wanted.Where(s => !_told.ContainsKey(s)))
        {
            if (Remembered($"{selector}") is { } members)
                _told[selector] = members;
        }
        _wake.Set();
        _wants.Set();
        // Restart the request to include the new selectors.
        _question?.Cancel();
    }

    /// <summary>Watches all pods if no other agent does so for this one.</summary>
    private async Task ChooseAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_isTold || _wanted.IsEmpty)
                _aloneSince = null;
            else
                _aloneSince ??= time.GetTimestamp();
            var wasWatching = watched.IsWatching;
            var isWatching = !_wanted.IsEmpty && (isSingleton() || others is null || (!_isTold && (wasWatching || IsAloneTooLong())));
            watched.IsWatching = isWatching;
            if (wasWatching && !isWatching)
            {
                foreach (var selector in _wanted)
                    Heard(selector, null);
            }
            if (isSingleton())
                _question?.Cancel();
            await _wake.WaitAsync(LookEvery, time, cancellationToken);
        }
    }

    private bool IsAloneTooLong()
    {
        // The serving agent may lack permission to read Services, and then the other agents would lack it too.
        var within = _wanted.All(s => _told.ContainsKey(s) || (s.IsOfServices && _wasTold)) ? HoldsFor * _timeout : FirstWithin;
        if (others is { IsCutOff: true } && Nodes() * (_timeout - 1) * BetweenLists is var turn && turn < within)
            within = turn;
        if (_aloneSince is not { } since || time.GetElapsedTime(since) < within)
            return false;
        _timeout = 1 + jitter();
        return true;
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(10));
        while (others is not null)
        {
            if (_wanted.IsEmpty || isSingleton())
            {
                await _wants.WaitAsync(LookEvery, time, cancellationToken);
                continue;
            }
            using var question = _question = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var isAnswered = false;
            try
            {
                await others.FollowAsync(Known(), () => isAnswered = _isTold = _wasTold = true, Told, question.Token);
            }
            catch (IOException)
            {
                // The last received members stay in effect. Unreachable agents are reported elsewhere.
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                // Different sets are needed now, or this agent has become the leader.
            }
            _question = null;
            _isTold = false;
            _steps.Raise();
            _wake.Set();
            await Task.Delay(question.IsCancellationRequested ? SettleFor : isAnswered ? backoff.Reset() : backoff.Next(), time, cancellationToken);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }

    /// <summary>The baseline for the response. Members from this agent's own watch are newer than received ones.</summary>
    private ImmutableSortedDictionary<string, string?> Known()
    {
        foreach (var selector in _wanted)
        {
            if (watched.IsWatching && watched.Members(selector) is { } members)
                _told[selector] = members;
        }
        return _wanted.ToImmutableSortedDictionary(s => s.ToString(), s => _told.TryGetValue(s, out var told) ? PeerSetHistory.DigestOf(told) : null,
            StringComparer.Ordinal);
    }

    private void Told(PolicyPeersLine line)
    {
        var selector = PeerSelector.Parse(line.Set);
        if (!_wanted.Contains(selector))
            return;
        var before = line.Whole ? [] : _told.GetValueOrDefault(selector, []);
        _told[selector] = before.Except(line.Removed).Union(line.Added);
        if (!watched.IsWatching || watched.Members(selector) is null)
            Heard(selector, line.Because);
    }

    private void Heard(PeerSelector selector, string? because)
    {
        if (_own.Contains(selector))
            Changed?.Invoke(selector, because);
        if (!_served.ContainsKey(selector))
            return;
        if (!_dirty.TryGetValue(selector, out var changes))
            _dirty[selector] = changes = [];
        changes.Add((Members(selector), because));
        _changes.Set();
    }

    /// <summary>Computes the updates to send to other agents.</summary>
    private async Task StepAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _changes.WaitAsync(cancellationToken);
            await Task.Delay(SettleFor, time, cancellationToken);
            foreach (var (selector, changes) in _dirty)
            {
                if (!_served.TryGetValue(selector, out var served) || Members(selector) is not { } members)
                    continue;
                if (served.Trail is null)
                {
                    served.Trail = new PeerSetHistory(members);
                    continue;
                }
                if (changes.Count * members.Count <= MaxCompared)
                {
                    foreach (var (then, because) in changes.Where(c => c.Members is not null))
                        served.Trail.Follow(then!, because);
                }
                served.Trail.Follow(members, Together(changes));
            }
            _dirty.Clear();
            _steps.Raise();
        }
    }

    private static string? Together(List<(ImmutableSortedSet<PolicyPeer>? Members, string? Because)> changes) =>
        changes.Select(c => c.Because).OfType<string>().Distinct().ToArray() switch
        {
            [] => null,
            [var only] => only,
            [var first, .. var more] => $"{first}, and {more.Length} more change{(more.Length == 1 ? "" : "s")}",
        };

    /// <summary>Tracks the updates of one set that were sent to one agent.</summary>
    private sealed class Reader(PeerSelector selector, string? digest)
    {
        private PeerSetHistory.Step? _step;

        public PeerSelector Selector => selector;

        public IEnumerable<PolicyPeersLine> Next(PeerSetHistory? trail)
        {
            if (trail is null)
                yield break;
            if (_step is null)
            {
                _step = trail.Last;
                yield return digest == _step.Digest
                    ? new PolicyPeersLine($"{selector}", false, [], [], null)
                    : new PolicyPeersLine($"{selector}", true, [.. _step.Members], [], null);
            }
            while (_step.Next is { } next)
            {
                _step = next;
                yield return new PolicyPeersLine($"{selector}", false, next.Added, next.Removed, next.Because);
            }
        }
    }
}
