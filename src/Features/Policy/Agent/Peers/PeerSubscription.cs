using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Receives peer sets (the addresses that policy selectors match) from another agent.</summary>
/// <remarks>
/// A running request can't be changed. An agent that relays sets to other agents needs thousands, and a new one every few seconds. So the newest
/// sets have a small request of their own, which is merged into the main one when it has grown. Lives on the event loop.
/// </remarks>
/// <param name="source">Null if no other agent can be queried. The cached members then stay in effect.</param>
/// <param name="watchedMembers">Members from this agent's own watch, which are newer than received ones; null without a watch.</param>
/// <param name="onReceived">Called for each received update of a wanted set, with the object change that caused it.</param>
internal sealed class PeerSubscription(
    IPeerSource? source, Func<PeerSelector, ImmutableSortedSet<PolicyPeer>?> watchedMembers, Action<PeerSelector, string?> onReceived, TimeProvider time)
{
    /// <summary>Sets that become wanted within this interval are requested together.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(30);

    /// <summary>The requests are merged when the additional or the unwanted sets exceed this share of the main request.</summary>
    private const double MergeThreshold = 0.125;

    private readonly HashSet<PeerSelector> _wanted = [];
    private readonly Dictionary<PeerSelector, ImmutableSortedSet<PolicyPeer>> _members = [];
    private readonly ChangeSignal _wake = new();
    private Request? _main;
    private Request? _additional;
    private bool _isOutdated;

    /// <summary>Whether another agent sends the changes at present.</summary>
    public bool IsConnected { get; private set; }

    /// <summary>Whether another agent has ever accepted a request.</summary>
    public bool WasConnected { get; private set; }

    /// <summary>Called when <see cref="IsConnected"/> has changed.</summary>
    public Action? ConnectionChanged { get; set; }

    /// <summary>Whether to send no requests.</summary>
    public bool IsPaused
    {
        get;
        set
        {
            if (field != value)
                _wake.Raise();
            field = value;
        }
    }

    /// <summary>The last received members of each set.</summary>
    public IReadOnlyDictionary<PeerSelector, ImmutableSortedSet<PolicyPeer>> Members => _members;

    /// <param name="cached">The members to assume until others are received.</param>
    public void Add(PeerSelector selector, ImmutableSortedSet<PolicyPeer>? cached)
    {
        _wanted.Add(selector);
        if (cached is not null)
            _members.TryAdd(selector, cached);
        MarkOutdated();
    }

    public void Remove(PeerSelector selector)
    {
        _wanted.Remove(selector);
        if (!IsRequested(selector))
            _members.Remove(selector);
        MarkOutdated();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(2));
        try
        {
            while (true)
            {
                var hasFailed = _main is { HasEnded: true } || _additional is { HasEnded: true };
                if (hasFailed || IsPaused || source is null || _wanted.Count == 0)
                {
                    var wasAccepted = _main is { IsAccepted: true };
                    await CancelRequestsAsync(all: true);
                    SetConnected(false);
                    await (hasFailed
                        ? Task.Delay(wasAccepted ? backoff.Reset() : backoff.Next(), time, cancellationToken)
                        : _wake.NextAsync(cancellationToken));
                }
                // Replacing a request that is not yet accepted could postpone every response for as long as sets keep coming.
                else if (_main is null || _isOutdated && (_additional ?? _main).IsAccepted)
                {
                    await Task.Delay(DebounceDelay, time, cancellationToken);
                    await UpdateAsync(cancellationToken);
                }
                else
                    await _wake.NextAsync(cancellationToken);
            }
        }
        finally
        {
            await CancelRequestsAsync(all: true);
        }
    }

    private void MarkOutdated()
    {
        _isOutdated = true;
        _wake.Raise();
    }

    private bool IsRequested(PeerSelector selector) => _main?.Has(selector) == true || _additional?.Has(selector) == true;

    private async Task UpdateAsync(CancellationToken cancellationToken)
    {
        _isOutdated = false;
        var kept = _main is null ? 0 : _wanted.Count(_main.Has);
        var shouldMerge = _main is null || Math.Max(_wanted.Count - kept, _main.Sets.Count - kept) > _main.Sets.Count * MergeThreshold;
        if (!shouldMerge && _wanted.All(IsRequested))
            return;
        await CancelRequestsAsync(all: shouldMerge);
        if (_wanted.Where(selector => !IsRequested(selector)).ToList() is not { Count: > 0 } missing)
            return;
        var request = new Request(missing, CancellationTokenSource.CreateLinkedTokenSource(cancellationToken));
        (_main, _additional) = shouldMerge ? (request, null) : (_main, request);
        request.Running = FollowAsync(request);
    }

    private async Task CancelRequestsAsync(bool all)
    {
        Request[] ended = [.. new[] { all ? _main : null, _additional }.OfType<Request>()];
        (_main, _additional) = (all ? null : _main, null);
        foreach (var request in ended)
            request.Stop.Cancel();
        foreach (var selector in ended.SelectMany(request => request.Sets.Values).Where(selector => !_wanted.Contains(selector)))
            _members.Remove(selector);
        foreach (var request in ended)
        {
            await request.Running;
            request.Stop.Dispose();
        }
    }

    private async Task FollowAsync(Request request)
    {
        try
        {
            var digests = request.Sets.ToImmutableSortedDictionary(set => set.Key, set => DigestOf(set.Value), StringComparer.Ordinal);
            await source!.FollowAsync(digests, OnAccepted, line => ApplyLine(request, line), request.Stop.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The last received members stay in effect. Unreachable agents are reported elsewhere.
        }
        finally
        {
            request.HasEnded = true;
            _wake.Raise();
        }

        void OnAccepted()
        {
            request.IsAccepted = WasConnected = true;
            SetConnected(true);
            _wake.Raise();
        }
    }

    /// <summary>The digest of the locally known members, so that the other agent need not resend an unchanged set.</summary>
    private string? DigestOf(PeerSelector selector)
    {
        if (watchedMembers(selector) is { } newest)
            _members[selector] = newest;
        return _members.TryGetValue(selector, out var members) ? PeerSetHistory.DigestOf(members) : null;
    }

    private void ApplyLine(Request request, PolicyPeersLine line)
    {
        if (request != _main && request != _additional || !request.Sets.TryGetValue(line.Set, out var selector))
            return;
        var before = line.IsFullSet ? [] : _members.GetValueOrDefault(selector, []);
        _members[selector] = before.Except(line.Removed).Union(line.Added);
        if (_wanted.Contains(selector))
            onReceived(selector, line.Reason);
    }

    private void SetConnected(bool isConnected)
    {
        if (IsConnected == isConnected)
            return;
        IsConnected = isConnected;
        ConnectionChanged?.Invoke();
    }

    private sealed class Request(IEnumerable<PeerSelector> selectors, CancellationTokenSource stop)
    {
        public Dictionary<string, PeerSelector> Sets { get; } = selectors.ToDictionary(selector => selector.ToString(), StringComparer.Ordinal);

        public CancellationTokenSource Stop => stop;

        public Task Running { get; set; } = Task.CompletedTask;

        public bool IsAccepted { get; set; }

        public bool HasEnded { get; set; }

        public bool Has(PeerSelector selector) => Sets.ContainsKey(selector.ToString());
    }
}
