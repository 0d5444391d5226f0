using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A node has restored an event stream in the cluster store from its local replica.</summary>
/// <remarks>
/// The store keeps this event inside the rebuilt stream's snapshot, where earlier releases ignore it. Each node copies it into its journal.
/// </remarks>
/// <param name="Includes">The events that the rebuilt state includes. A node that has seen an event outside these ranges rebuilds the stream again.</param>
/// <param name="IsMerged">Whether the state was merged from more than one source.</param>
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
        _ => "the node's journal already has these sequence numbers from an earlier cluster store",
    };
}

/// <summary>Consecutive events of a stream.</summary>
/// <param name="NotBefore">Distinguishes these events from older ones with the same sequence numbers, which were lost in a rollback of the store.</param>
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

    /// <summary>Only the sequence number was raised, so that no number identifies two events in a node's history.</summary>
    [JsonStringEnumMemberName("renumbered")]
    Renumbered,
}
