using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The result of comparing a node's journal with its Open vSwitch and its kernel.</summary>
/// <param name="Ordering">The event up to which the journal was read.</param>
/// <param name="PodsNotSeen">The number of ready pods whose addresses were not compared, because their network namespaces were inaccessible.</param>
public sealed record Verification(
    DateTimeOffset At, string Journal, long Ordering, string Bridge, int Flows, int Ports, [property: JsonPropertyName("podsNotSeen")] int PodsNotSeen,
    ImmutableArray<DifferenceEntry> Differences);

/// <summary>One mismatch between the desired state (<paramref name="Wanted"/>) and the actual state (<paramref name="Found"/>).</summary>
/// <param name="What">The kind of mismatch.</param>
/// <param name="Because">The event that defines the desired state; null if there is none, or retention has dropped it.</param>
public sealed record DifferenceEntry(
    [property: JsonPropertyName("what")] string What,
    string Subject,
    [property: JsonPropertyName("wanted")] string? Wanted,
    [property: JsonPropertyName("found")] string? Found,
    [property: JsonPropertyName("because")] EventEntry? Because)
{
    /// <summary>How to fix the difference; null if that is obvious from the other fields.</summary>
    public string? Remedy { get; init; }
}
