namespace Fabric.Messages;

/// <summary>An answer that describes a node's state at one point in time.</summary>
public interface IMomentAnswer
{
    /// <summary>Null if the agent answered for the present.</summary>
    AsOfAnswer? AsOf { get; }
}

/// <summary>The moment that an answer describes, and the journal that it was read from.</summary>
/// <param name="Ordering">The last event that had happened by then.</param>
/// <param name="Journal">The range of events that the journal has.</param>
/// <param name="Gap">Set if the journal could not be written at that moment. The answer then shows the state before the gap.</param>
/// <param name="StoppedAt">
/// Null if the answer is complete. Otherwise an event that only a newer version knows; the answer then shows the state before that event.
/// </param>
public sealed record AsOfAnswer(DateTimeOffset Time, long Ordering, JournalAnswer Journal, GapAnswer? Gap, string? StoppedAt);

/// <summary>A time in which the journal could not be written.</summary>
public sealed record GapAnswer(DateTimeOffset From, DateTimeOffset To, string Reason);
