using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The statuses of AddressPools and Services as merge patches, each conditional on the resourceVersion that was read.</summary>
public static class AddressStatusPatch
{
    /// <returns>Null if the status matches already, or if the spec has changed since and must be evaluated again.</returns>
    public static string? Of(AddressPoolObject pool, PoolReport report, DateTimeOffset now)
    {
        if (report.Generation != pool.Metadata.Generation)
            return null;
        var old = pool.Status ?? new AddressPoolStatus();
        var (conditions, isSame) = StatusPatch.WithReadyCondition(old.Conditions ?? [], report.IsReady, report.Reason, report.Message, now);
        return isSame && (old.ObservedGeneration, old.Used, old.Free) == (report.Generation, report.Used, report.Free) ? null
            : StatusPatch.Serialize(pool.Metadata.ResourceVersion!, new JsonObject
            {
                ["observedGeneration"] = report.Generation,
                ["used"] = report.Used,
                ["free"] = report.Free,
                ["conditions"] = conditions,
            });
    }

    /// <summary>A Service's status. Only the addresses are set, because the API server fills in the rest.</summary>
    public static string Of(string resourceVersion, ImmutableArray<IpAddress> addresses) => StatusPatch.Serialize(resourceVersion, new JsonObject
    {
        ["loadBalancer"] = new JsonObject { ["ingress"] = new JsonArray([.. addresses.Select(a => new JsonObject { ["ip"] = a.ToString() })]) },
    });
}
