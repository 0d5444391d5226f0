using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>An index of the events between two snapshots, for <see cref="NodeTopology"/>.</summary>
/// <remarks>
/// Most events belong to attachments requested within the interval. Each attachment is replayed separately, and only if it exists at the queried moment. Copies
/// of membership, pod CIDR and mesh events only advance the node's offset in those streams, so the last copy of each stream is enough. All other events are
/// replayed in order from the snapshot. Thread-safe: the caches hold immutable values, so a race only repeats work.
/// </remarks>
internal sealed class SnapshotInterval
{
    private const int EventsPerCheckpoint = 16;

    /// <summary>The event names by manifest. Node-local details, such as flow changes and allocations, are left out, and so are never replayed.</summary>
    private static readonly FrozenDictionary<string, string> s_names =
        NodeEvents.Catalog.Declarations.Where(e => !e.IsDetail).ToFrozenDictionary(e => e.Manifest, e => e.Name, StringComparer.Ordinal);

    private readonly List<JournalSecond> _seconds = [];
    private readonly List<Attachment> _attachments = [];
    private readonly List<long> _otherEvents = [];

    /// <summary>The journal positions of copied cluster events (most events in a large cluster), for each stream where only the offset matters.</summary>
    private readonly List<List<long>> _copies = [];

    /// <summary>The states after 0, 16, 32 … of <see cref="_otherEvents"/>.</summary>
    private NodeState?[] _checkpoints = [];

    private SnapshotInterval(long start) => Start = start;

    /// <summary>The snapshot's ordering (journal position); 0 for the journal's beginning.</summary>
    public long Start { get; }

    public IReadOnlyList<JournalSecond> Seconds => _seconds;

    /// <param name="previousScan">An earlier scan from the same start, whose caches stay valid.</param>
    public static async Task<SnapshotInterval> ScanAsync(
        NodeHistory history, SharedDecoder decoder, long start, long through, SnapshotInterval? previousScan, CancellationToken cancellationToken)
    {
        var (interval, existing, copies) = (new SnapshotInterval(start), new Dictionary<long, Attachment>(), new Dictionary<long, List<long>>());
        await history.ScanAsync(start + 1, through, header => interval.Add(header, existing, copies), cancellationToken);
        var firstCopies = await history.ReadAtPositionsAsync([.. copies.Values.Select(stream => stream[0])], cancellationToken);
        foreach (var (index, stream) in copies.Values.Index())
        {
            // Copies of other streams, such as a feature's, can change the state, so all of their events are replayed.
            if (firstCopies is { } read && decoder.Decode(read[index]) is ClusterEventObserved
                { Source.Kind: Membership.PersistenceKind or PodCidr.PersistenceKind or VtepMesh.PersistenceKind })
                interval._copies.Add(stream);
            else
                interval._otherEvents.AddRange(stream);
        }
        interval._otherEvents.Sort();
        interval._checkpoints = new NodeState?[interval._otherEvents.Count / EventsPerCheckpoint + 1];
        // Retention may have dropped events since, and the positions would differ.
        if (previousScan is not null && firstCopies is not null && start >= history.Extent.DroppedThrough)
        {
            Array.Copy(previousScan._checkpoints, interval._checkpoints, Math.Min(previousScan._checkpoints.Length, interval._checkpoints.Length));
            foreach (var (old, now) in previousScan._attachments.Zip(interval._attachments))
                now.Cached = old.Cached;
        }
        return interval;
    }

    /// <returns>Null if the journal has dropped an event since it was scanned.</returns>
    public async Task<NodeState?> StateAtAsync(NodeHistory history, SharedDecoder decoder, long through, CancellationToken cancellationToken)
    {
        var existing = _attachments.Where(a => a.Events[0] <= through && through < a.DetachedAt)
            .Select(a => (Attachment: a, Count: CountThrough(a.Events, through), a.Cached)).ToArray();
        long[] missing = [.. existing.Where(a => a.Cached?.Count != a.Count).SelectMany(a => a.Attachment.Events.Take(a.Count))];
        long[] lastCopies = [.. _copies.Where(stream => stream[0] <= through).Select(stream => stream[CountThrough(stream, through) - 1])];
        if (await ReplayOthersAsync(history, decoder, CountThrough(_otherEvents, through), cancellationToken) is not { } state
            || await history.ReadAtPositionsAsync(lastCopies, cancellationToken) is not { } copies
            || await history.ReadAtPositionsAsync(missing, cancellationToken) is not { } events)
        {
            return null;
        }
        var (ports, next) = (state.Ports.ToBuilder(), 0);
        var (ordering, hlc) = (state.Ordering, state.Hlc);
        foreach (var copy in copies)
        {
            if (decoder.Decode(copy) is { } decoded)
                state = state.Apply(copy, decoded);
            if (copy.Ordering > ordering)
                (ordering, hlc) = (copy.Ordering, copy.Hlc);
        }
        foreach (var (attachment, count, cached) in existing)
        {
            var replayed = cached;
            if (replayed?.Count != count)
            {
                attachment.Cached = replayed = ReplayPort(events.AsSpan(next, count), decoder);
                next += count;
            }
            ports[replayed.Id] = replayed.Port;
            if (replayed.Ordering > ordering)
                (ordering, hlc) = (replayed.Ordering, replayed.Hlc);
        }
        return state with { Ports = ports.ToImmutable(), Ordering = ordering, Hlc = hlc };
    }

    private void Add(EventHeader header, Dictionary<long, Attachment> existing, Dictionary<long, List<long>> copies)
    {
        var end = (header.Hlc.UnixMilliseconds + 999) / 1000;
        if (CollectionsMarshal.AsSpan(_seconds) is [.., var second] && second.End == end)
            _seconds[^1] = second with { Events = second.Events + 1 };
        else
            _seconds.Add(new JournalSecond(end, 1, header.Ordering));
        if (!s_names.TryGetValue(header.Manifest, out var name))
            return;
        // A port accepts a request only while it is absent, so nothing before the request matters.
        if (name == "attachment-requested" && !existing.ContainsKey(header.Stream))
            _attachments.Add(existing[header.Stream] = new Attachment());
        if (name == "cluster-event-observed")
            (CollectionsMarshal.GetValueRefOrAddDefault(copies, header.Stream, out _) ??= []).Add(header.Ordering);
        else if (name == "detached" && existing.Remove(header.Stream, out var detached))
            detached.DetachedAt = header.Ordering;
        else
            (existing.GetValueOrDefault(header.Stream)?.Events ?? _otherEvents).Add(header.Ordering);
    }

    private async Task<NodeState?> ReplayOthersAsync(NodeHistory history, SharedDecoder decoder, int count, CancellationToken cancellationToken)
    {
        _checkpoints[0] ??= await SnapshotAsync(history, cancellationToken);
        var checkpoint = Array.FindLastIndex(_checkpoints, count / EventsPerCheckpoint, known => known is not null);
        var applied = checkpoint * EventsPerCheckpoint;
        if (checkpoint < 0 || await history.ReadAtPositionsAsync(_otherEvents[applied..count], cancellationToken) is not { } events)
            return null;
        var state = _checkpoints[checkpoint]!;
        foreach (var e in events)
        {
            if (decoder.Decode(e) is { } known)
                state = state.Apply(e, known);
            if (++applied % EventsPerCheckpoint == 0)
                _checkpoints[applied / EventsPerCheckpoint] = state;
        }
        return state;
    }

    private async Task<NodeState?> SnapshotAsync(NodeHistory history, CancellationToken cancellationToken)
    {
        if (Start == 0)
        {
            return NodeState.Initial;
        }

        var state = NodeStateSnapshot.Read(await history.Journal.ReadSnapshotAtAsync(NodeStateSnapshot.Id, Start, cancellationToken));
        return state?.Ordering == Start ? state with { Flows = NodeState.Initial.Flows } : null;
    }

    private static ReplayedPort ReplayPort(ReadOnlySpan<EventEnvelope> events, SharedDecoder decoder)
    {
        var port = PortState.Absent;
        foreach (var e in events)
        {
            if (decoder.Decode(e) is PortEvent portEvent)
                port = port.Apply(portEvent);
        }
        return new ReplayedPort(events.Length, AttachmentId.Parse(events[0].Stream.Key), port, events[^1].Ordering, events[^1].Hlc);
    }

    private static int CountThrough(List<long> orderings, long through) => orderings.BinarySearch(through) is var at && at >= 0 ? at + 1 : ~at;

    /// <summary>One attachment, from its request until it is detached.</summary>
    private sealed class Attachment
    {
        public List<long> Events { get; } = [];

        public long DetachedAt { get; set; } = long.MaxValue;

        public ReplayedPort? Cached { get; set; }
    }

    /// <summary>An attachment after its first <paramref name="Count"/> events, with the ordering and time of the last one.</summary>
    private sealed record ReplayedPort(int Count, AttachmentId Id, PortState Port, long Ordering, Hlc Hlc);
}
