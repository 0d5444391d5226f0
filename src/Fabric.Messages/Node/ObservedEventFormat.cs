using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>
/// The backward-compatible format of a node's own observations. Early releases store them as <c>cluster-event-observed/1</c>, like copies of cluster
/// events.
/// </summary>
public static class ObservedEventFormat
{
    internal const string Manifest = "cluster-event-observed/1";

    /// <summary>Declares a feature's event, with this format as its legacy format.</summary>
    public static EventCatalog.Builder AddObserved<T>(this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json, int level)
        where T : FeatureEvent => events.Add(manifest, json, level, CreateLegacyFormat<T>(manifest,
            e => JsonSerializer.SerializeToElement(e with { Source = default, SequenceNr = 0 }, json),
            envelope => Payload(envelope, json) with { Source = envelope.Source, SequenceNr = envelope.SequenceNr }));

    internal static EventCatalog.Builder AddAgentEvent<T>(this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json,
        Func<ClusterEventObserved, StoredAgentEvent, T> read, Func<T, ImmutableArray<string>>? unreachableFrom = null)
        where T : AgentEvent => events.Add(manifest, json, level: 2, CreateLegacyFormat<T>(manifest,
            e => JsonSerializer.SerializeToElement(new StoredAgentEvent(e.Node, unreachableFrom?.Invoke(e) ?? []), StoredFormatJson.Default.StoredAgentEvent),
            envelope => read(envelope, Payload(envelope, StoredFormatJson.Default.StoredAgentEvent))));

    private static LegacyFormat CreateLegacyFormat<T>(string manifest, Func<T, JsonElement> write, Func<ClusterEventObserved, T> read)
        where T : class, IObservedEvent
    {
        return new LegacyFormat(Manifest, NodeEventJson.Default.ClusterEventObserved, $"\"manifest\":\"{manifest}\"", (e, at) => Write((T)e, at))
        {
            TryRead = stored => stored is ClusterEventObserved envelope && envelope.Manifest == manifest ? read(envelope) : null,
        };

        ClusterEventObserved Write(T e, Hlc at) => new(e.Source, e.SequenceNr, manifest, at, write(e), e.Description);
    }

    private static T Payload<T>(ClusterEventObserved envelope, JsonTypeInfo<T> json) =>
        envelope.Payload.Deserialize(json) ?? throw new JsonException($"{envelope.Manifest} is null");
}

internal sealed record StoredAgentEvent(NodeName Node, ImmutableArray<string> UnreachableFrom);
