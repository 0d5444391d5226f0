using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Counts and sizes of what a journal's file holds. <c>Texts</c> counts the interned strings that events refer to by id.</summary>
/// <param name="LogBytes">The write-ahead log, which is not in the file yet.</param>
/// <param name="FreeBytes">Pages of the file that hold nothing.</param>
/// <param name="States">The journal positions of the state snapshots, oldest first; any state from the first one on can be rebuilt.</param>
/// <param name="Retention">The retention of the last compaction; null if there was none.</param>
/// <param name="Uncovered">The oldest event that no snapshot of its stream covers: compaction keeps it, however old it is.</param>
public sealed record JournalSummary(
    int Format,
    [property: JsonPropertyName("horizon")] JournalExtent Extent,
    long LogBytes,
    long FreeBytes,
    long Streams,
    long Texts,
    long StreamSnapshots,
    ImmutableArray<long> States,
    ImmutableArray<JournalKindCount> Kinds,
    ImmutableArray<JournalDay> Days,
    Retention? Retention,
    DateTimeOffset? CompactedAt,
    JournalEventPosition? Uncovered)
{
    /// <summary>The first journal position from which every state can be rebuilt; null if there is none.</summary>
    public long? StatesFrom => Extent.DroppedThrough == 0 ? Extent.FirstOrdering
        : States.Where(s => s >= Extent.DroppedThrough).Cast<long?>().FirstOrDefault();
}

/// <summary>The number of events of one type, which the manifest names.</summary>
public sealed record JournalKindCount(string Manifest, long Events);

/// <summary>The journal's growth on one UTC day.</summary>
/// <param name="Bytes">The day's share of the file size, estimated from its number of events.</param>
public sealed record JournalDay(DateOnly Day, long Events, long Bytes);

/// <summary>An event's position in the journal and in its stream.</summary>
public sealed record JournalEventPosition(long Ordering, PersistenceId Stream, long SequenceNr, DateTimeOffset Time);

/// <summary>The range of events that a node journal has.</summary>
/// <param name="FirstOrdering">0 in an empty journal.</param>
/// <param name="LastOrdering">0 in an empty journal.</param>
/// <param name="DroppedThrough">The highest journal position that was ever dropped; 0 if none was. No event after it is missing; earlier ones may be.</param>
/// <param name="SizeBytes">The journal's size on disk, or in memory.</param>
public sealed record JournalExtent(
    long FirstOrdering, DateTimeOffset? FirstTime, long LastOrdering, DateTimeOffset? LastTime,
    long DroppedThrough, long SizeBytes)
{
    /// <summary>The time from which the last compaction measured ages; null if there was none.</summary>
    [JsonIgnore]
    public DateTimeOffset? CompactedAt { get; init; }
}
