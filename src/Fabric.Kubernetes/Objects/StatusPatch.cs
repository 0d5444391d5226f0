using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;

namespace Fabric.Kubernetes;

/// <summary>Builds merge patches of a status with a Ready condition. Each applies only to the version that was read.</summary>
public static class StatusPatch
{
    public const string Ready = "Ready";

    /// <summary>All conditions with a new <see cref="Ready"/> condition, and whether it equals the old one.</summary>
    public static (JsonArray All, bool IsSame) Conditions(
        ImmutableArray<ObjectCondition> old, bool isReady, string reason, string message, DateTimeOffset now)
    {
        var (was, status) = (old.FirstOrDefault(c => c.Type == Ready), isReady ? "True" : "False");
        var since = was?.Status == status && was.LastTransitionTime is { } then ? then : now;
        var all = old.Where(c => c.Type != Ready).Append(new ObjectCondition(Ready, status, reason, message, since));
        return (new JsonArray([.. all.Select(Of)]), (was?.Status, was?.Reason, was?.Message) == (status, reason, message));
    }

    public static ApiPatch Patch(string content) => new ApiPatch.Merge(Encoding.UTF8.GetBytes(content));

    private static JsonNode Of(ObjectCondition condition)
    {
        var node = new JsonObject { ["type"] = condition.Type, ["status"] = condition.Status };
        if (condition.Reason is { } reason)
            node["reason"] = reason;
        if (condition.Message is { } message)
            node["message"] = message;
        if (condition.LastTransitionTime is { } since)
            node["lastTransitionTime"] = WholeSeconds.Text(since);
        return node;
    }

    public static string Text(string resourceVersion, JsonObject status) => new JsonObject
    {
        ["metadata"] = new JsonObject { ["resourceVersion"] = resourceVersion }, ["status"] = status,
    }.ToJsonString();
}
