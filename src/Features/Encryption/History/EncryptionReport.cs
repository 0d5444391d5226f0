using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>The result of <c>fabric encryption report</c>: how each pair of nodes protected its pod traffic during a period.</summary>
/// <param name="Nodes">The nodes whose journals were read.</param>
/// <param name="Spans">Intervals of unchanged protection, sorted by node pair and time. They cover the times when either had a tunnel to the other.</param>
public sealed record EncryptionReport(DateTimeOffset From, DateTimeOffset To, ImmutableArray<NodeName> Nodes, ImmutableArray<PairSpan> Spans)
{
    /// <summary>Whether there are pairs, and all of them refused plaintext all the time.</summary>
    public bool IsComplete => !Spans.IsEmpty && Spans.All(span => span.Protection == PairProtection.Refused);

    /// <summary>What the report does not prove.</summary>
    public string Scope { get; } = "This report covers traffic between pods on different nodes. It does not cover traffic with a node's own address, "
        + "on provider networks or out of the cluster, nor a change to a host that was undone before its agent saw it.";

    public static EncryptionReport Of(IReadOnlyCollection<EncryptionEvidence> journals, DateTimeOffset from, DateTimeOffset to)
    {
        var byNode = journals.ToDictionary(evidence => evidence.Node);
        var removals = journals.ToDictionary(evidence => evidence.Node, evidence => evidence.RemovedAt(journals));
        var pairs =
            from evidence in journals
            from peer in evidence.Peers
            select evidence.Node.CompareTo(peer) < 0 ? (A: evidence.Node, B: peer) : (A: peer, B: evidence.Node);
        return new EncryptionReport(from, to, [.. byNode.Keys.Order()],
            [.. pairs.Distinct().Order().SelectMany(pair => SpansOf(SideOf(pair.A, pair.B), SideOf(pair.B, pair.A), from, to))]);

        PairSide SideOf(NodeName node, NodeName peer) => new(node, peer, byNode.GetValueOrDefault(node), removals.GetValueOrDefault(node));
    }

    private static List<PairSpan> SpansOf(PairSide a, PairSide b, DateTimeOffset from, DateTimeOffset to)
    {
        to = new[] { to, a.RemovedAt ?? to, b.RemovedAt ?? to }.Min();
        if (to <= from)
            return [];
        DateTimeOffset[] times = [from, .. a.Changes.Concat(b.Changes).Where(time => time > from && time < to).Distinct().Order(), to];
        var spans = new List<PairSpan>();
        foreach (var span in times.Zip(times.Skip(1), (begin, end) => SpanOf(a, b, begin, end)).OfType<PairSpan>())
        {
            if (spans is [.., var last] && last.To == span.From && (last.Protection, last.Reason) == (span.Protection, span.Reason)
                && last.NodeKeys.SequenceEqual(span.NodeKeys) && last.PeerKeys.SequenceEqual(span.PeerKeys))
                spans[^1] = last with { To = span.To };
            else
                spans.Add(span);
        }
        return spans;
    }

    /// <summary>A pair's protection during an interval. A node without a tunnel to the other is ignored, because it exchanges no traffic.</summary>
    private static PairSpan? SpanOf(PairSide a, PairSide b, DateTimeOffset from, DateTimeOffset to)
    {
        var (stateA, stateB) = (a.ProtectionAt(from), b.ProtectionAt(from));
        if (stateA is null && stateB is null && !a.IsTruncatedAt(from) && !b.IsTruncatedAt(from))
            return null;
        (NodeName Node, NodeProtection? Protection)[] ends = [(a.Node, stateA), (b.Node, stateB)];
        var (protection, reason) = (a.GapReasonAt(from) ?? b.GapReasonAt(from)) is { } gap ? (PairProtection.Unknown, gap)
            : NodesWhere(p => p is { IsStrict: false, Session: null }) is { } plain ? (PairProtection.Plaintext, $"{plain} did not encrypt")
            : NodesWhere(p => !p.IsStrict) is { } nonStrict ? (PairProtection.Encrypted, $"{nonStrict} would have accepted plaintext")
            : (PairProtection.Refused, null);
        return new PairSpan(a.Node, b.Node, from, to, protection,
            Keys(stateA?.Session?.OwnKey, stateB?.Session?.PeerKey), Keys(stateB?.Session?.OwnKey, stateA?.Session?.PeerKey), reason);

        string? NodesWhere(Func<NodeProtection, bool> matches) =>
            string.Join(" and ", ends.Where(end => end.Protection is { } p && matches(p)).Select(end => end.Node)) is { Length: > 0 } names ? names : null;

        static ImmutableArray<PublicKey> Keys(params PublicKey?[] keys) => [.. keys.OfType<PublicKey>().Distinct()];
    }

    /// <param name="Evidence">Null if the node's journal is missing.</param>
    private sealed record PairSide(NodeName Node, NodeName Peer, EncryptionEvidence? Evidence, DateTimeOffset? RemovedAt)
    {
        public IEnumerable<DateTimeOffset> Changes => Evidence?.ChangeTimesFor(Peer) ?? [];

        public NodeProtection? ProtectionAt(DateTimeOffset time) => Evidence?.ProtectionAt(Peer, time);

        public bool IsTruncatedAt(DateTimeOffset time) => time < Evidence?.TruncatedUntil;

        public string? GapReasonAt(DateTimeOffset time) => Evidence is null ? $"the journal of {Node} is missing" : Evidence.WhyInconclusive(Peer, time);
    }
}

/// <param name="NodeKeys">The public keys of <paramref name="Node"/> that either node sent with.</param>
/// <param name="Reason">Why plaintext was not refused; null if it was.</param>
public sealed record PairSpan(NodeName Node, NodeName Peer, DateTimeOffset From, DateTimeOffset To, PairProtection Protection,
    ImmutableArray<PublicKey> NodeKeys, ImmutableArray<PublicKey> PeerKeys, string? Reason);

[JsonConverter(typeof(JsonStringEnumConverter<PairProtection>))]
public enum PairProtection
{
    /// <summary>Both nodes dropped plaintext.</summary>
    [JsonStringEnumMemberName("refused")]
    Refused,

    /// <summary>Both nodes encrypted, but one would have accepted plaintext.</summary>
    [JsonStringEnumMemberName("encrypted")]
    Encrypted,

    [JsonStringEnumMemberName("plaintext")]
    Plaintext,

    /// <summary>The journals are inconclusive.</summary>
    [JsonStringEnumMemberName("unknown")]
    Unknown,
}
