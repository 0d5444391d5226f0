using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The size limits of a Journal object's inline commits (tail) and overflow objects (segments). Simulations use small values.</summary>
/// <param name="TailBytes">The maximum size of the commits in a Journal object. Every watcher receives all of them with each change.</param>
/// <param name="KeptBytes">How much of a full tail is kept, so that a slightly lagging watcher need not read a segment.</param>
/// <param name="SegmentBytes">A segment is rewritten with more commits until it reaches this size.</param>
/// <param name="MaxSegmentBytes">The maximum size of a segment with several events. A single event may have 1.4 MiB (etcd allows 1.5).</param>
public sealed record JournalSizes(int TailBytes, int KeptBytes, int SegmentBytes, int MaxSegmentBytes)
{
    public static JournalSizes Default { get; } = new(16 << 10, 8 << 10, 64 << 10, 512 << 10);

    /// <summary>Whether the journal object is kept small: the tail has only the newest commit, and full segments are merged.</summary>
    public bool IsCompact { get; init; }

    /// <summary>
    /// Returns a stream's limits. The membership journal is compact, because a rollout writes to it for every node, and each write is sent to every node.
    /// The cost is four requests for each append.
    /// </summary>
    internal JournalSizes For(PersistenceId stream) =>
        stream.Kind == Membership.PersistenceKind ? this with { IsCompact = true, KeptBytes = 0, SegmentBytes = SegmentBytes / 2 } : this;
}
