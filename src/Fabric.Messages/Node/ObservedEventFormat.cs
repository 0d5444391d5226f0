using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>Reads a node's own observations that were stored as <c>cluster-event-observed/1</c>, like copies of cluster events.</summary>
public static class ObservedEventFormat
{
    internal const string Manifest = "cluster-event-observed/1";

    /// <summary>Declares a feature's event, with this format as its legacy format.</summary>
    public static EventCatalog.Builder AddObserved<T>(this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json)
        where T : FeatureEvent => events.Add(manifest, json, legacy: Of(manifest, json));

    public static LegacyFormat Of<T>(string manifest, JsonTypeInfo<T> json)
        where T : FeatureEvent => Of(manifest, envelope => Payload(envelope, json) with { Source = envelope.Source, SequenceNr = envelope.SequenceNr });

    internal static EventCatalog.Builder AddAgentEvent<T>(
        this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json, Func<ClusterEventObserved, StoredAgentEvent, T> read)
        where T : AgentEvent =>
        events.Add(manifest, json, legacy: Of(manifest, envelope => read(envelope, Payload(envelope, StoredFormatJson.Default.StoredAgentEvent))));

    private static LegacyFormat Of(string manifest, Func<ClusterEventObserved, IEvent> read) => new(Manifest, $"\"manifest\":\"{manifest}\"")
    {
        TryRead = stored => stored is ClusterEventObserved envelope && envelope.Manifest == manifest ? read(envelope) : null,
    };

    private static T Payload<T>(ClusterEventObserved envelope, JsonTypeInfo<T> json) =>
        envelope.Payload.Deserialize(json) ?? throw new JsonException($"{envelope.Manifest} is null");
}

internal sealed record StoredAgentEvent(NodeName Node, ImmutableArray<string> UnreachableFrom);
