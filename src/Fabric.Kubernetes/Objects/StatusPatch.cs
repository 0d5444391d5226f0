using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;

namespace Fabric.Kubernetes;

/// <summary>Builds merge patches of a status with a Ready condition. Each applies only to the version that was read.</summary>
public static class StatusPatch
{
    public const string Ready = "Ready";

    /// <summary>All conditions with a new <see cref="Ready"/> condition, and whether it equals the old one.</summary>
    public static (JsonArray All, bool IsSame) WithReadyCondition(
        ImmutableArray<ObjectCondition> old, bool isReady, string reason, string message, DateTimeOffset now)
    {
        var (previous, status) = (old.FirstOrDefault(c => c.Type == Ready), isReady ? "True" : "False");
        var since = previous?.Status == status && previous.LastTransitionTime is { } transitionTime ? transitionTime : now;
        var ready = new ObjectCondition(Ready, status, reason, message, since);
        var all = old.Where(c => c.Type != Ready).Append(ready);
        return (new JsonArray([.. all.Select(ToJson)]), (previous?.Status, previous?.Reason, previous?.Message) == (status, reason, ready.Message));
    }

    public static ApiPatch Patch(string content) => new ApiPatch.Merge(Encoding.UTF8.GetBytes(content));

    private static JsonNode ToJson(ObjectCondition condition)
    {
        var node = new JsonObject { ["type"] = condition.Type, ["status"] = condition.Status };
        if (condition.Reason is { } reason)
            node["reason"] = reason;
        if (condition.Message is { } message)
            node["message"] = message;
        if (condition.LastTransitionTime is { } since)
            node["lastTransitionTime"] = KubernetesTimeConverter.Format(since);
        return node;
    }

    public static string Serialize(string resourceVersion, JsonObject status) => new JsonObject
    {
        ["metadata"] = new JsonObject { ["resourceVersion"] = resourceVersion }, ["status"] = status,
    }.ToJsonString();
}
