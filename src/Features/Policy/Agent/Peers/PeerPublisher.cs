using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Policy.Agent;

/// <summary>Streams peer sets (the addresses that policy selectors match) to other agents.</summary>
/// <remarks>A change touches only the subscribers of its set, and a subscription only its own sets. Lives on the event loop.</remarks>
/// <param name="membersOf">Null while a set's members are unknown.</param>
/// <param name="onDemandChanged">Receives the sets that got their first subscriber, and those that lost their last one.</param>
internal sealed class PeerPublisher(
    Func<PeerSelector, ImmutableSortedSet<PolicyPeer>?> membersOf, Action<IEnumerable<PeerSelector>> onDemandChanged, TimeProvider time)
{
    /// <summary>Changes within this interval are sent together.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(30);

    /// <summary>Work on at least this many sets is queued, so that it does not block the event loop.</summary>
    private const int YieldThreshold = 100;

    private readonly Dictionary<string, ServedSet> _sets = new(StringComparer.Ordinal);
    private readonly Dictionary<ServedSet, MemberHistory> _changes = [];
    private readonly ChangeSignal _changed = new();
    private Task _lastYield = Task.CompletedTask;

    public bool Serves(PeerSelector selector) => _sets.ContainsKey(selector.ToString());

    /// <summary>Called when a set's members may have changed.</summary>
    public void NotifyChanged(PeerSelector selector, string? reason)
    {
        if (!_sets.TryGetValue(selector.ToString(), out var set))
            return;
        if (!_changes.TryGetValue(set, out var changes))
            _changes[set] = changes = new MemberHistory();
        if (membersOf(selector) is { } members)
            changes.Add(members, reason);
        _changed.Raise();
    }

    /// <summary>Streams the members of the sets until cancelled.</summary>
    /// <param name="sets">Each set's name, and the digest of the members that the subscriber has; null: it has none.</param>
    /// <exception cref="FormatException">A name is not a valid selector.</exception>
    public Task ServeAsync(
        ImmutableSortedDictionary<string, string?> sets, Func<IReadOnlyList<PolicyPeersLine>, Task> write, CancellationToken cancellationToken)
    {
        var subscriber = new Subscriber();
        return StreamAsync(subscriber, SubscribeAsync(subscriber, sets, cancellationToken), write, cancellationToken);
    }

    private async Task<Reader[]> SubscribeAsync(Subscriber subscriber, ImmutableSortedDictionary<string, string?> sets, CancellationToken cancellationToken)
    {
        await YieldIfLargeAsync(sets.Count);
        cancellationToken.ThrowIfCancellationRequested();
        // An agent of the last release also asks for sets of Services. It keeps their last members if it gets no answer.
        var selectors = sets.Where(s => !ServiceSets.IsServiceSet(s.Key))
            .Select(s => (Selector: _sets.GetValueOrDefault(s.Key)?.Selector ?? PeerSelector.Parse(s.Key), Digest: s.Value)).ToArray();
        Reader[] readers = [.. selectors.Select(s => new Reader(GetOrAddSet(s.Selector), subscriber, s.Digest))];
        onDemandChanged([.. readers.Where(r => r.Set.Readers.Add(r) && r.Set.Readers.Count == 1).Select(r => r.Set.Selector)]);
        foreach (var reader in readers)
            reader.Set.History ??= membersOf(reader.Set.Selector) is { } members ? new PeerSetHistory(members) : null;
        subscriber.PendingReaders.UnionWith(readers);
        return readers;
    }

    /// <summary>Lets the event loop's other work run between two large subscribers.</summary>
    /// <remarks>All cluster members subscribe to a new leader at once. Without yielding, it could not renew its lease before that expires.</remarks>
    private Task YieldIfLargeAsync(int sets)
    {
        return sets < YieldThreshold ? Task.CompletedTask : _lastYield = AfterAsync(_lastYield);

        static async Task AfterAsync(Task earlier)
        {
            await earlier;
            await Task.Yield();
        }
    }

    private async Task StreamAsync(
        Subscriber subscriber, Task<Reader[]> subscribed, Func<IReadOnlyList<PolicyPeersLine>, Task> write, CancellationToken cancellationToken)
    {
        var readers = await subscribed;
        try
        {
            // Signals that this agent has accepted the request.
            await write([]);
            while (true)
            {
                await YieldIfLargeAsync(subscriber.PendingReaders.Count);
                var lines = subscriber.PendingReaders.SelectMany(reader => reader.TakeLines()).ToList();
                subscriber.PendingReaders = [];
                await (lines.Count > 0 ? write(lines) : subscriber.Wake.NextAsync(cancellationToken));
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            Remove(readers);
        }
    }

    /// <summary>Passes the changes on until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _changed.NextAsync(cancellationToken);
            await Task.Delay(DebounceDelay, time, cancellationToken);
            foreach (var (set, changes) in _changes)
                Publish(set, changes);
            _changes.Clear();
        }
    }

    private ServedSet GetOrAddSet(PeerSelector selector) =>
        _sets.TryGetValue(selector.ToString(), out var set) ? set : _sets[selector.ToString()] = new ServedSet(selector);

    private void Remove(Reader[] readers)
    {
        var unused = readers.Where(r => r.Set.Readers.Remove(r) && r.Set.Readers.Count == 0).Select(r => r.Set).ToArray();
        foreach (var set in unused)
        {
            _sets.Remove(set.Selector.ToString());
            _changes.Remove(set);
        }
        onDemandChanged(unused.Select(set => set.Selector));
    }

    private void Publish(ServedSet set, MemberHistory changes)
    {
        if (membersOf(set.Selector) is not { } members)
            return;
        (set.History ??= new PeerSetHistory(members)).Update(members, changes);
        foreach (var reader in set.Readers)
        {
            reader.Subscriber.PendingReaders.Add(reader);
            reader.Subscriber.Wake.Raise();
        }
    }

    private sealed class ServedSet(PeerSelector selector)
    {
        public PeerSelector Selector => selector;

        public HashSet<Reader> Readers { get; } = [];

        /// <summary>Null until the members are known.</summary>
        public PeerSetHistory? History { get; set; }
    }

    private sealed class Subscriber
    {
        /// <summary>The readers that may have lines to send.</summary>
        public HashSet<Reader> PendingReaders { get; set; } = [];

        public ChangeSignal Wake { get; } = new();
    }

    /// <summary>Tracks the updates of one set that were sent to one agent.</summary>
    private sealed class Reader(ServedSet set, Subscriber subscriber, string? digest)
    {
        private PeerSetHistory.Step? _step;

        public ServedSet Set => set;

        public Subscriber Subscriber => subscriber;

        public IEnumerable<PolicyPeersLine> TakeLines()
        {
            if (set.History is null)
                yield break;
            if (_step is null)
            {
                _step = set.History.Last;
                (var isKnown, digest) = (digest == _step.Digest, null);
                yield return isKnown
                    ? new PolicyPeersLine(set.Selector.ToString(), false, [], [], null)
                    : new PolicyPeersLine(set.Selector.ToString(), true, [.. _step.Members], [], null);
            }
            while (_step.Next is { } next)
            {
                _step = next;
                yield return new PolicyPeersLine(set.Selector.ToString(), false, next.Added, next.Removed, next.Reason);
            }
        }
    }
}
