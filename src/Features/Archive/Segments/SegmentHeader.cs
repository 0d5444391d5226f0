using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Describes a segment, a file with up to an hour of a node's history. Its JSON is a storage format (docs/reference/archive-format.md).</summary>
/// <param name="Journals">Each journal's position at the end of the segment.</param>
/// <param name="InitialTerms">
/// Search terms (<see cref="IndexTerms"/>) for the pods and addresses at its start. Only a segment that needs no earlier ones has them.
/// </param>
/// <param name="AddedTerms">Search terms for the pods and addresses in its events.</param>
/// <param name="Unreadable">The names of the node's files that were damaged.</param>
public sealed record SegmentHeader(SegmentId Id, NodeIdentity Identity, ImmutableArray<JournalPosition> Journals, bool HasFlowRecords,
    [property: JsonPropertyName("present")] ImmutableArray<string> InitialTerms, [property: JsonPropertyName("added")] ImmutableArray<string> AddedTerms,
    ImmutableArray<string> Unreadable);

/// <summary>One installation of a node.</summary>
public sealed record NodeIdentity(string Uid, ImmutableArray<IpAddress> Addresses, ImmutableArray<Cidr> PodCidrs);

/// <param name="Level">The journal's <see cref="FormatLevel"/>.</param>
/// <param name="Ordering">The number of the journal's last event at this position.</param>
/// <param name="Checksum">The checksum of the event at that position. It differs if the journal was replaced, or truncated by a power failure.</param>
public sealed record JournalPosition(string File, int Level, long Ordering, uint Checksum);
