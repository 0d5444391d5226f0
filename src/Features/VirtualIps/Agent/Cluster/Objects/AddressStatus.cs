using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The statuses of AddressPools and Services as merge patches, each for the version that was read.</summary>
public static class AddressStatus
{
    private const string Ready = "Ready";

    /// <returns>Null if the status matches already, or if the spec has changed since and needs a new answer first.</returns>
    public static string? Of(AddressPoolObject pool, PoolReport report, DateTimeOffset now)
    {
        if (report.Generation != pool.Metadata.Generation)
            return null;
        var old = pool.Status ?? new AddressPoolStatus();
        var (conditions, isSame) = Conditions(old.Conditions ?? [], report.IsReady, report.Reason, report.Message, now);
        return isSame && (old.ObservedGeneration, old.Used, old.Free) == (report.Generation, report.Used, report.Free) ? null
            : Text(pool.Metadata.ResourceVersion!, new JsonObject
            {
                ["observedGeneration"] = report.Generation,
                ["used"] = report.Used,
                ["free"] = report.Free,
                ["conditions"] = conditions,
            });
    }

    /// <summary>All conditions with a new <see cref="Ready"/> condition, and whether it equals the old one.</summary>
    public static (JsonArray All, bool IsSame) Conditions(
        ImmutableArray<ObjectCondition> old, bool isReady, string reason, string message, DateTimeOffset now)
    {
        var (was, status) = (old.FirstOrDefault(c => c.Type == Ready), isReady ? "True" : "False");
        var since = was?.Status == status && was.LastTransitionTime is { } then ? then : now;
        var all = old.Where(c => c.Type != Ready).Append(new ObjectCondition(Ready, status, reason, message, since));
        return (new JsonArray([.. all.Select(Of)]), (was?.Status, was?.Reason, was?.Message) == (status, reason, message));
    }

    /// <summary>A Service's status. Only the addresses are set, because the API server fills in the rest.</summary>
    public static string Of(string resourceVersion, ImmutableArray<IpAddress> addresses) => Text(resourceVersion, new JsonObject
    {
        ["loadBalancer"] = new JsonObject { ["ingress"] = new JsonArray([.. addresses.Select(a => new JsonObject { ["ip"] = a.ToString() })]) },
    });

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
