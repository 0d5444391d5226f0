using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>What one node's journal proves about the encryption of its traffic with each peer during a period.</summary>
public sealed class EncryptionEvidence
{
    private readonly Dictionary<NodeName, List<(DateTimeOffset From, NodeProtection? Protection)>> _byPeer = [];
    private readonly List<(DateTimeOffset From, DateTimeOffset To, string Reason, ImmutableArray<NodeName> Peers)> _gaps = [];

    // The time that the journal covers.
    private DateTimeOffset _start, _end = DateTimeOffset.MaxValue;

    private EncryptionEvidence(NodeName node) => Node = node;

    public NodeName Node { get; }

    /// <summary>The nodes to which it had a tunnel at some time.</summary>
    public IEnumerable<NodeName> Peers => _byPeer.Keys;

    /// <summary>Before this time the node may have had tunnels that its journal no longer shows.</summary>
    public DateTimeOffset TruncatedUntil { get; private set; }

    /// <param name="isCurrent">Whether the journal is known to be complete until now. Otherwise it proves nothing after its last event.</param>
    /// <exception cref="HistoryException">The journal has no state, or does not identify its node.</exception>
    public static async Task<EncryptionEvidence> ReadAsync(
        NodeHistory history, DateTimeOffset from, DateTimeOffset to, bool isCurrent, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(history);
        var last = await history.StateAtAsync(at: null, cancellationToken);
        var evidence = new EncryptionEvidence(last.State.Agent?.Node ?? throw new HistoryException($"the journal at {history.Path} names no node"));
        var start = evidence._start = await history.FirstStateTimeAsync(cancellationToken);
        var first = await history.StateAtAsync(new EventBound(null, from > start ? from : start), cancellationToken);
        var isReplaced = !(await history.FindAsync(new EventSearch(new EventCriterion.ManifestName("journal-replaced"), Limit: 1), cancellationToken)).IsEmpty;
        evidence.TruncatedUntil = isReplaced || history.Extent.DroppedThrough > 0 ? start : DateTimeOffset.MinValue;
        evidence._gaps.Add((DateTimeOffset.MinValue, start, $"the journal of {evidence.Node} does not reach back that far", []));
        if (!isCurrent || last.StopReason is not null)
        {
            evidence._end = last.State.Hlc.Time;
            evidence._gaps.Add((evidence._end, DateTimeOffset.MaxValue, $"the journal of {evidence.Node} ends before that time", []));
        }
        foreach (var gap in await history.ListGapsAsync(cancellationToken))
            evidence._gaps.Add((gap.From, gap.To, $"the journal of {evidence.Node} could not be written", []));
        evidence.Replay(first.State, await EventsAfterAsync(history, evidence.Node, first.Moment.Ordering, cancellationToken), to);
        return evidence;
    }

    /// <summary>When the node left the cluster: its journal has ended, and no other node has a tunnel to it any more. Null if no journal shows that.</summary>
    /// <remarks>The journal of a removed node usually ends with all its tunnels open.</remarks>
    internal DateTimeOffset? RemovedAt(IEnumerable<EncryptionEvidence> journals)
    {
        var others = journals.Where(other => other != this).ToList();
        var lastTunnel = others.Select(other => other.EndOfTunnelTo(Node)).DefaultIfEmpty().Max();
        var later = others.FindAll(other => other._end > lastTunnel);
        return later.Count == 0 ? null : new[] { _end, lastTunnel, later.Min(other => other._start) }.Max();
    }

    /// <summary>The times at which the protection of a peer may change.</summary>
    internal IEnumerable<DateTimeOffset> ChangeTimesFor(NodeName peer) =>
        (_byPeer.GetValueOrDefault(peer) ?? []).Select(step => step.From).Concat(GapsFor(peer).SelectMany(gap => new[] { gap.From, gap.To }));

    /// <summary>Null if the node had no tunnel to the peer then.</summary>
    internal NodeProtection? ProtectionAt(NodeName peer, DateTimeOffset at) =>
        _byPeer.GetValueOrDefault(peer)?.FindLast(step => step.From <= at).Protection;

    /// <summary>Why the journal is inconclusive for that time; null if it is conclusive.</summary>
    internal string? WhyInconclusive(NodeName peer, DateTimeOffset at) => GapsFor(peer).FirstOrDefault(gap => gap.From <= at && at < gap.To).Reason;

    private IEnumerable<(DateTimeOffset From, DateTimeOffset To, string Reason, ImmutableArray<NodeName> Peers)> GapsFor(NodeName peer) =>
        _gaps.Where(gap => gap.Peers.IsEmpty || gap.Peers.Contains(peer));

    private DateTimeOffset EndOfTunnelTo(NodeName peer) =>
        _byPeer.GetValueOrDefault(peer) is not [.., var last] ? DateTimeOffset.MinValue : last.Protection is null ? last.From : _end;

    /// <summary>Reads to the journal's end, because a later event may report an interruption within the period.</summary>
    private static async Task<List<RecordedEvent>> EventsAfterAsync(NodeHistory history, NodeName node, long ordering, CancellationToken cancellationToken)
    {
        var events = new List<RecordedEvent>();
        PersistenceId[] streams =
        [
            ClusterObserver.Id(EncryptionEvent.Stream(node)), .. PeerPath.StreamsOf(node),
            .. await history.ListStreamsAsync($"{Tunnel.PersistenceKind}/", cancellationToken),
        ];
        foreach (var stream in streams)
        {
            await foreach (var e in history.ReadForwardAsync(stream, ordering + 1, cancellationToken))
                events.Add(e);
        }
        events.Sort((a, b) => a.Ordering.CompareTo(b.Ordering));
        return events;
    }

    private void Replay(NodeState state, List<RecordedEvent> events, DateTimeOffset to)
    {
        RecordProtection(state, state.Tunnels.Keys, DateTimeOffset.MinValue);
        foreach (var (envelope, e) in events)
        {
            var (at, before) = (envelope.Hlc.Time, state);
            if (e is EncryptionInterrupted interruption)
                _gaps.Add((interruption.Since, at, $"on {Node} {interruption.Finding}", interruption.AffectedPeers));
            if (e is EncryptionChanged { StrictSince: { } since } && since < at)
                at = since;
            if (at > to)
                continue;
            state = state.Apply(envelope, e);
            RecordProtection(state, e switch
            {
                EncryptionChanged change when change.Mode == before.Encryption.Mode => change.Peers.Select(peer => peer.Peer).Concat(change.RemovedPeers),
                IPeerPathEvent change => change.AffectedPeers() ?? state.Tunnels.Keys,
                EncryptionChanged => state.Tunnels.Keys,
                TunnelEvent.TunnelOpened opened => [opened.Peer],
                TunnelEvent.TunnelClosed closed => [closed.Peer],
                _ => [],
            }, at);
        }
    }

    private void RecordProtection(NodeState state, IEnumerable<NodeName> peers, DateTimeOffset at)
    {
        foreach (var peer in peers)
        {
            var (isStrict, tunnel) = (state.Encryption.Mode == EncryptionMode.Strict, state.Tunnels.GetValueOrDefault(peer));
            var isDirect = tunnel?.PodCidrs.Any(cidr => PeerPath.IsDirect(state, peer, cidr)) == true;
            var protection = tunnel is null ? null : new NodeProtection(isStrict, isDirect ? null : state.Encryption.SessionWith(peer));
            if (!_byPeer.TryGetValue(peer, out var steps))
                _byPeer[peer] = steps = [];
            // Strict mode is journalled after the fact, so it replaces what was noted since it began.
            var opened = steps.Find(step => step.Protection is not null) is { Protection: not null } earliest && earliest.From > at ? earliest.From : at;
            steps.RemoveAll(step => step.From > at);
            steps.Add((opened, protection));
        }
    }
}

/// <summary>How one node treats its traffic with a peer.</summary>
/// <param name="Session">The keys used for sending; null if the node sends plaintext or, in strict mode, drops the traffic.</param>
internal sealed record NodeProtection(bool IsStrict, SessionKeys? Session);
