using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>
/// The backward-compatible format of a node's own observations. Early releases store them as <c>cluster-event-observed/1</c>, like copies of cluster
/// events.
/// </summary>
public static class ObservedForm
{
    internal const string Manifest = "cluster-event-observed/1";

    /// <summary>Declares a feature's event together with this form.</summary>
    public static EventCatalog.Builder AddObserved<T>(this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json, int level)
        where T : FeatureEvent => events.Add(manifest, json, level, Of<T>(manifest,
            e => JsonSerializer.SerializeToElement(e with { Source = default, SequenceNr = 0 }, json),
            copy => Payload(copy, json) with { Source = copy.Source, SequenceNr = copy.SequenceNr }));

    internal static EventCatalog.Builder AddAgentEvent<T>(this EventCatalog.Builder events, string manifest, JsonTypeInfo<T> json,
        Func<ClusterEventObserved, AgentForm, T> read, Func<T, ImmutableArray<string>>? unreachableFrom = null)
        where T : AgentEvent => events.Add(manifest, json, level: 2, Of<T>(manifest,
            e => JsonSerializer.SerializeToElement(new AgentForm(e.Node, unreachableFrom?.Invoke(e) ?? []), FormJson.Default.AgentForm),
            copy => read(copy, Payload(copy, FormJson.Default.AgentForm))));

    private static EarlierForm Of<T>(string manifest, Func<T, JsonElement> write, Func<ClusterEventObserved, T> read)
        where T : class, IObservedEvent
    {
        return new EarlierForm(Manifest, NodeEventJson.Default.ClusterEventObserved, $"\"manifest\":\"{manifest}\"", (e, at) => Write((T)e, at))
        {
            TryRead = stored => stored is ClusterEventObserved copy && copy.Manifest == manifest ? read(copy) : null,
        };

        ClusterEventObserved Write(T e, Hlc at) => new(e.Source, e.SequenceNr, manifest, at, write(e), e.Description);
    }

    private static T Payload<T>(ClusterEventObserved copy, JsonTypeInfo<T> json) =>
        copy.Payload.Deserialize(json) ?? throw new JsonException($"{copy.Manifest} is null");
}

internal sealed record AgentForm(NodeName Node, ImmutableArray<string> UnreachableFrom);
