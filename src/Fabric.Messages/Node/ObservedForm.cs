using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>
/// The form of <c>cluster-event-observed/1</c>. In the first releases it also holds what the node has seen by itself, as if it were a copy of a cluster
/// event.
/// </summary>
internal static class ObservedForm
{
    private const string Joined = "agent-joined/1", Unreachable = "agent-unreachable/1", Reachable = "agent-reachable/1", Gone = "agent-gone/1";

    private static readonly Dictionary<string, JsonTypeInfo> s_features = new(StringComparer.Ordinal)
    {
        [RoutingChanged.Manifest] = RoutingJson.Default.RoutingChanged,
        [BgpSessionChanged.Manifest] = BgpJson.Default.BgpSessionChanged,
        [BgpRoutesChanged.Manifest] = BgpJson.Default.BgpRoutesChanged,
        [EncryptionChanged.Manifest] = EncryptionJson.Default.EncryptionChanged,
        [EncryptionInterrupted.Manifest] = EncryptionJson.Default.EncryptionInterrupted,
    };

    public static IObservedEvent Read(ClusterEventObserved copy)
    {
        var (source, number) = (copy.Source, copy.SequenceNr);
        return copy.Manifest switch
        {
            PoliciesChanged.Manifest => PoliciesChanged.FromPayload(copy.Payload) with { Source = source, SequenceNr = number },
            EgressChanged.Manifest => EgressChanged.FromPayload(copy.Payload) with { Source = source, SequenceNr = number },
            Joined => new AgentEvent.AgentJoined(source, number, Agent().Node),
            Unreachable => new AgentEvent.AgentUnreachable(source, number, Agent().Node, Agent().UnreachableFrom),
            Reachable => new AgentEvent.AgentReachable(source, number, Agent().Node),
            Gone => new AgentEvent.AgentGone(source, number, Agent().Node, Agent().UnreachableFrom),
            _ when s_features.TryGetValue(copy.Manifest, out var json) =>
                (copy.Payload.Deserialize(json) as FeatureEvent ?? throw new JsonException($"{copy.Manifest} is null")) with { Source = source, SequenceNr = number },
            _ => copy,
        };

        AgentForm Agent() => copy.Payload.Deserialize(FormJson.Default.AgentForm) ?? throw new JsonException($"{copy.Manifest} is null");
    }

    public static ClusterEventObserved Of(PoliciesChanged e, Hlc at) =>
        new(e.Source, e.SequenceNr, PoliciesChanged.Manifest, at, e.ToPayload(), e.Description);

    public static ClusterEventObserved Of(EgressChanged e, Hlc at) =>
        new(e.Source, e.SequenceNr, EgressChanged.Manifest, at, e.ToPayload(), e.Description);

    public static ClusterEventObserved Of(FeatureEvent e, Hlc at)
    {
        var (manifest, json) = s_features.First(feature => feature.Value.Type == e.GetType());
        return new(e.Source, e.SequenceNr, manifest, at, JsonSerializer.SerializeToElement(e with { Source = default, SequenceNr = 0 }, json), e.Summarize());
    }

    public static ClusterEventObserved Of(AgentEvent.AgentJoined e, Hlc at) => Of(e, Joined, [], at);

    public static ClusterEventObserved Of(AgentEvent.AgentUnreachable e, Hlc at) => Of(e, Unreachable, e.UnreachableFrom, at);

    public static ClusterEventObserved Of(AgentEvent.AgentReachable e, Hlc at) => Of(e, Reachable, [], at);

    public static ClusterEventObserved Of(AgentEvent.AgentGone e, Hlc at) => Of(e, Gone, e.UnreachableFrom, at);

    private static ClusterEventObserved Of(AgentEvent e, string manifest, ImmutableArray<string> unreachableFrom, Hlc at) => new(
        e.Source, e.SequenceNr, manifest, at, JsonSerializer.SerializeToElement(new AgentForm(e.Node, unreachableFrom), FormJson.Default.AgentForm),
        e.Description);
}

internal sealed record AgentForm(NodeName Node, ImmutableArray<string> UnreachableFrom);
