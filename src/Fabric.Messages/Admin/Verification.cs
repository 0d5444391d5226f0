using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The result of comparing a node's journal with its Open vSwitch and its kernel.</summary>
/// <param name="Ordering">The event up to which the journal was read.</param>
/// <param name="SkippedPods">The number of ready pods whose addresses were not compared, because their network namespaces were inaccessible.</param>
public sealed record Verification(
    DateTimeOffset At, string Journal, long Ordering, string Bridge, int Flows, int Ports, [property: JsonPropertyName("podsNotSeen")] int SkippedPods,
    ImmutableArray<DifferenceEntry> Differences);

/// <summary>One mismatch between the desired state (<paramref name="Desired"/>) and the actual state (<paramref name="Actual"/>).</summary>
/// <param name="Kind">The kind of mismatch.</param>
/// <param name="Cause">The event that defines the desired state; null if there is none, or retention has dropped it.</param>
public sealed record DifferenceEntry(
    [property: JsonPropertyName("what")] string Kind,
    string Subject,
    [property: JsonPropertyName("wanted")] string? Desired,
    [property: JsonPropertyName("found")] string? Actual,
    [property: JsonPropertyName("because")] EventEntry? Cause)
{
    /// <summary>How to fix the difference; null if that is obvious from the other fields.</summary>
    public string? Remedy { get; init; }
}
