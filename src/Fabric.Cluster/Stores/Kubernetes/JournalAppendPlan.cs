using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>Plans an append: which commits stay in the Journal object (its tail), and which move to separate objects (segments).</summary>
/// <param name="MergedSegments">How many of the newest segments are written again, together with the spilled commits.</param>
/// <param name="Spilled">The commits that go to segments; empty if the tail has room.</param>
/// <param name="Tail">The commits that the journal itself holds from now on.</param>
internal sealed record JournalAppendPlan(int MergedSegments, ImmutableArray<StoredCommit> Spilled, ImmutableArray<StoredCommit> Tail, int TailSize)
{
    private const int CommitOverhead = 100;

    /// <summary>Adds a commit to the tail, and spills any overflow to segments.</summary>
    /// <param name="head">The Journal object's current spec.</param>
    public static JournalAppendPlan For(JournalSpec head, StoredCommit next, JournalSizes sizes)
    {
        var size = JournalRecords.StoredBytes(next);
        if (head.TailBytes + size <= sizes.TailBytes && (!sizes.IsCompact || head.Tail.IsEmpty))
            return new JournalAppendPlan(0, [], head.Tail.Add(next), head.TailBytes + size);
        var all = head.Tail.Add(next);
        var (kept, bytes) = (0, 0);
        // The newest commit stays if it fits into the tail at all. Earlier ones stay as far as there is room.
        for (var i = all.Length - 1; i >= 0; i--, kept++)
        {
            var nextBytes = JournalRecords.StoredBytes(all[i]);
            if (bytes + nextBytes > (kept == 0 ? sizes.TailBytes : sizes.KeptBytes))
                break;
            bytes += nextBytes;
        }
        var spilled = all[..^kept];
        var freeBytes = sizes.MaxSegmentBytes - (long)spilled.Sum(JournalRecords.StoredBytes);
        var merged = head.Segments switch
        {
            [.., var newest] when newest.Bytes < sizes.SegmentBytes && newest.Bytes <= freeBytes => 1,
            [.., var before, var newest] when sizes.IsCompact && before.Bytes + newest.Bytes <= freeBytes => 2,
            _ => 0,
        };
        return new JournalAppendPlan(merged, spilled, all[^kept..], bytes);
    }

    /// <summary>Groups commits into segments. An oversized commit is split between events.</summary>
    public static ImmutableArray<(ImmutableArray<StoredCommit> Commits, int Bytes)> SplitIntoSegments(
        IEnumerable<StoredCommit> commits, JournalSizes sizes)
    {
        var pieces = ImmutableArray.CreateBuilder<(ImmutableArray<StoredCommit>, int)>();
        var piece = ImmutableArray.CreateBuilder<StoredCommit>();
        var bytes = 0;
        foreach (var (commit, size) in commits.SelectMany(c => Split(c, sizes.MaxSegmentBytes)))
        {
            if (bytes > 0 && bytes + size > sizes.MaxSegmentBytes)
                Close();
            piece.Add(commit);
            bytes += size;
        }
        if (bytes > 0)
            Close();
        return pieces.ToImmutable();

        void Close()
        {
            pieces.Add((piece.ToImmutable(), bytes));
            piece.Clear();
            bytes = 0;
        }
    }

    /// <summary>The Journal object's spec after pruning the events up to a sequence number.</summary>
    public static JournalSpec Pruned(JournalSpec head, long through)
    {
        // A segment or commit stays as a whole if any of its events does.
        ImmutableArray<SegmentRef> segments = [.. head.Segments.Where(s => s.Last > through)];
        ImmutableArray<StoredCommit> tail = [.. head.Tail.Where(c => c.Last > through)];
        return head with
        {
            Pruned = through,
            // A writer prunes only after it has read its snapshot back.
            Previous = null,
            Segments = segments,
            SegmentCount = segments.Length,
            Tail = tail,
            TailBytes = tail.Sum(JournalRecords.StoredBytes),
        };
    }

    private static IEnumerable<(StoredCommit Commit, int Bytes)> Split(StoredCommit commit, int maxBytes)
    {
        var size = JournalRecords.StoredBytes(commit);
        if (size <= maxBytes)
        {
            yield return (commit, size);
            yield break;
        }
        var (from, bytes) = (0, CommitOverhead);
        for (var i = 0; i < commit.Events.Length; i++)
        {
            var nextBytes = JournalRecords.StoredBytes(commit with { Events = [commit.Events[i]] });
            if (i > from && bytes + nextBytes > maxBytes)
            {
                yield return (Part(from, i), bytes);
                (from, bytes) = (i, CommitOverhead);
            }
            bytes += nextBytes;
        }
        yield return (Part(from, commit.Events.Length), bytes);

        StoredCommit Part(int begin, int end) => commit with { First = commit.First + begin, Events = commit.Events[begin..end] };
    }
}
