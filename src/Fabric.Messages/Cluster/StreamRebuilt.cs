using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A node has rebuilt a cluster stream from its replica.</summary>
/// <remarks>
/// In the store it is a property of the snapshot with which the stream continues, where earlier releases ignore it. Each node copies it into its journal.
/// </remarks>
/// <param name="Includes">The earlier events that the rebuilt state includes. A node that has seen another one rebuilds the stream again.</param>
/// <param name="IsMerged">Whether the state has more sources than one replica.</param>
/// <param name="Conflicts">A message for each resource that had two owners.</param>
public sealed record StreamRebuilt(NodeName Node, RebuildCause Cause, DateTimeOffset At, ImmutableArray<EventRange> Includes, bool IsMerged,
    [property: Redact(Sensitive.Description)] ImmutableArray<string> Conflicts) : IEvent
{
    public string Describe() => Cause == RebuildCause.Renumbered
        ? $"node {Node} raised the stream's sequence number, because {Explain(Cause)}"
        : string.Join(". ", [$"node {Node} rebuilt the stream, because {Explain(Cause)}", .. Conflicts]);

    public static string Explain(RebuildCause cause) => cause switch
    {
        RebuildCause.Deleted => "the stored data was deleted",
        RebuildCause.RolledBack => "the latest events were lost, as after a restore from a backup",
        RebuildCause.Incomplete => "some of the stored data was deleted",
        _ => "the node's journal has the same numbers from an earlier cluster store",
    };
}

/// <summary>Consecutive events of a stream.</summary>
/// <param name="NotBefore">Tells them from older events with the same numbers, which a rollback has lost.</param>
public sealed record EventRange(long First, long Last, Hlc NotBefore);

[JsonConverter(typeof(JsonStringEnumConverter<RebuildCause>))]
public enum RebuildCause
{
    [JsonStringEnumMemberName("deleted")]
    Deleted,

    [JsonStringEnumMemberName("rolled-back")]
    RolledBack,

    [JsonStringEnumMemberName("incomplete")]
    Incomplete,

    /// <summary>The state is unchanged. A number must not stand for two events in a node's history.</summary>
    [JsonStringEnumMemberName("renumbered")]
    Renumbered,
}
