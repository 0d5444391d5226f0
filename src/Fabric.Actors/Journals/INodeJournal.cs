using System.Collections.Immutable;
using System.Threading.Channels;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A node's local journal. It adds a total order across streams, retention, and interned texts.</summary>
public interface INodeJournal : IJournal
{
    /// <summary>The position of the newest event; 0 in an empty journal.</summary>
    long LastOrdering { get; }

    /// <summary>The highest <see cref="FormatLevel"/> that the journal may contain. A release that supports only lower levels refuses to open it.</summary>
    int Level { get; }

    /// <summary>Permanently raises the format level. Does nothing if it is already at least as high.</summary>
    /// <exception cref="JournalException">The journal can't be written.</exception>
    ValueTask RaiseLevelAsync(int level, CancellationToken cancellationToken);

    /// <summary>Reads the range of retained events, including the position after which the history is complete.</summary>
    ValueTask<JournalExtent> ReadExtentAsync(CancellationToken cancellationToken);

    /// <summary>All events from a journal position on, in order.</summary>
    IAsyncEnumerable<EventEnvelope> ReadAllAsync(long fromOrdering, CancellationToken cancellationToken);

    /// <summary>Returns the events that match the search, in the requested order.</summary>
    /// <remarks>All results are loaded into memory, so split a large search into pages.</remarks>
    ValueTask<ImmutableArray<EventEnvelope>> FindAsync(EventSearch search, CancellationToken cancellationToken);

    /// <summary>
    /// Every batch committed after this call, in order, until the token is cancelled or the journal is disposed (the channel then
    /// completes). One batch holds the events of one group commit.
    /// </summary>
    /// <remarks>
    /// Call it before reading up to <see cref="LastOrdering"/>, so that no event is missed in between. A batch is in the channel before its appends
    /// are acknowledged. The channel is unbounded, because a slow follower must not delay an append: read it promptly, and cancel the token when
    /// done, or its batches stay in memory.
    /// </remarks>
    ChannelReader<ImmutableArray<EventEnvelope>> Follow(CancellationToken cancellationToken = default);

    /// <summary>The newest snapshot at or before a sequence number, or null.</summary>
    /// <remarks>
    /// A projection of the whole journal stores its snapshots in a stream without events, numbered by journal position. Each is kept until
    /// compaction drops an event that follows it. Other streams keep their two newest snapshots.
    /// </remarks>
    ValueTask<Snapshot?> ReadSnapshotAtAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken);

    /// <summary>The interned texts with these ids. Unknown ids are omitted.</summary>
    ValueTask<ImmutableDictionary<long, string>> ReadTextsAsync(IReadOnlyCollection<long> ids, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes what is older than the retention allows, never beyond <paramref name="snapshotOrdering"/> and never an event that a
    /// stream's newest snapshot does not cover. Each stream's head (its last sequence number) and newest snapshot always stay.
    /// </summary>
    /// <param name="snapshotOrdering">The journal position of the latest stored snapshot of the node's state.</param>
    /// <param name="liveTexts">
    /// The texts that the state at <paramref name="snapshotOrdering"/> refers to. All others are dropped once no remaining event's
    /// append included them; null drops no texts.
    /// </param>
    ValueTask<CompactionReport> CompactAsync(Retention retention, long snapshotOrdering, IReadOnlySet<long>? liveTexts,
        DateTimeOffset now, CancellationToken cancellationToken);
}

/// <summary>What a compaction dropped, and what it could not drop.</summary>
/// <param name="FirstOrdering">The oldest event that is left; 0 if none is.</param>
/// <param name="RetainedEvents">The number of expired events that were kept, because their stream's snapshot or the node's does not cover them yet.</param>
/// <param name="BlockingStream">The first stream whose missing snapshot held events back; null if none did.</param>
public sealed record CompactionReport(
    long DroppedEvents, long DroppedTexts, long FirstOrdering, long RetainedEvents, PersistenceId? BlockingStream, long BytesBefore,
    long BytesAfter)
{
    /// <summary>The report in words, for an operator.</summary>
    public string Describe() =>
        $"dropped {DroppedEvents} events and {DroppedTexts} texts; "
        + (FirstOrdering > 0 ? $"the oldest event left is #{FirstOrdering}; " : "no event is left; ")
        + $"{BytesBefore >> 10} KiB before, {BytesAfter >> 10} KiB now"
        + DescribeRetainedEvents();

    private string DescribeRetainedEvents()
    {
        if (RetainedEvents == 0)
            return "";
        return $"; {RetainedEvents} expired events are kept, because "
            + (BlockingStream is { } stream ? $"no snapshot of {stream} covers them yet" : "no snapshot of the node's state covers them yet");
    }
}
