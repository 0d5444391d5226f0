using System.Text.Json.Nodes;

namespace Fabric.Cilium;

/// <summary>The parts of the policies that the conversion writes.</summary>
internal static class PolicyJson
{
    public const string TrafficPolicy = nameof(TrafficPolicy), ClusterTrafficPolicy = nameof(ClusterTrafficPolicy), NetworkingV1 = "networking.k8s.io/v1";

    public static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode)text)]);

    /// <summary>The distinct items; null if there are none, because an empty list means something else or is invalid.</summary>
    public static JsonArray? ListOrNull(IEnumerable<JsonObject>? items) =>
        items?.DistinctBy(item => item.ToJsonString()).Select(item => item.DeepClone()).ToArray() is [_, ..] distinct ? new JsonArray(distinct) : null;

    /// <summary>A peer such as <c>apiServer: {}</c>.</summary>
    public static JsonObject Peer(string field) => new() { [field] = new JsonObject() };

    /// <param name="field">outside or ipBlock.</param>
    public static JsonObject Block(string field, string cidr, params IReadOnlyCollection<string> except) =>
        new() { [field] = new JsonObject { ["cidr"] = cidr, ["except"] = except.Count == 0 ? null : Texts(except) } };
}
