using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>When commits leave a journal for a segment, and when a segment is full; a simulation makes all of it small.</summary>
/// <param name="TailBytes">The most bytes of commits in a journal. Every follower is sent all of them at each change.</param>
/// <param name="KeptBytes">The bytes that stay when a tail is full, so that a follower that lags a little need not read a segment.</param>
/// <param name="SegmentBytes">A segment is written again, with more in it, until it has this size.</param>
/// <param name="MaxSegmentBytes">
/// The most bytes that several events take in a segment. A single event may be larger, at most 1.4 MiB (etcd takes 1.5 MiB).
/// </param>
public sealed record JournalSizes(int TailBytes, int KeptBytes, int SegmentBytes, int MaxSegmentBytes)
{
    public static JournalSizes Default { get; } = new(16 << 10, 8 << 10, 64 << 10, 512 << 10);

    /// <summary>Whether the journal object is kept small: the tail has only the newest commit, and full segments are merged.</summary>
    public bool IsCompact { get; init; }

    /// <summary>
    /// A rollout writes to the membership for every node, and each write is sent to every node. So that journal is compact, although an append then
    /// takes four requests.
    /// </summary>
    internal JournalSizes For(PersistenceId stream) =>
        stream.Kind == Membership.PersistenceKind ? this with { IsCompact = true, KeptBytes = 0, SegmentBytes = SegmentBytes / 2 } : this;
}
