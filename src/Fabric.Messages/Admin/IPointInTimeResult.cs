namespace Fabric.Messages;

/// <summary>A result that describes a node's state at one point in time.</summary>
public interface IPointInTimeResult
{
    /// <summary>Null if the agent answered for the present.</summary>
    AsOfInfo? AsOf { get; }
}

/// <summary>The moment that a result describes, and the journal that it was read from.</summary>
/// <param name="Ordering">The journal position of the last event up to that time.</param>
/// <param name="Journal">The range of events that the journal has.</param>
/// <param name="Gap">Set if the journal could not be written at that moment. The result then shows the state before the gap.</param>
/// <param name="StoppedAt">
/// Null if the result is complete. Otherwise an event that only a newer version knows; the result then shows the state before that event.
/// </param>
public sealed record AsOfInfo(DateTimeOffset Time, long Ordering, JournalRangeInfo Journal, GapInfo? Gap, string? StoppedAt);

/// <summary>A time in which the journal could not be written.</summary>
public sealed record GapInfo(DateTimeOffset From, DateTimeOffset To, string Reason);
