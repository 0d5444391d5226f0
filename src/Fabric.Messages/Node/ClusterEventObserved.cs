using System.Text.Json;

namespace Fabric.Messages;

/// <summary>
/// A copy of a cluster event in this node's journal, written before the agent acts on the event. With these copies a restarted agent knows its peers
/// even if the cluster store is unavailable.
/// </summary>
/// <param name="Source">The event's stream in the cluster journal.</param>
/// <param name="SequenceNr">The event's sequence number in that stream. The highest one marks how far the stream has been observed.</param>
public sealed record ClusterEventObserved(PersistenceId Source, long SequenceNr, [property: Redact(Sensitive.Identifier)] string Manifest, Hlc Hlc,
    JsonElement Payload,
    [property: Redact(Sensitive.Description)] string Description) : IObservedEvent
{
    public string Describe() => $"{Source} #{SequenceNr}: {Description}";
}
