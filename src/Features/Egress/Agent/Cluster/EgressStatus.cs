using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Egress.Agent;

/// <summary>The status of an EgressAddress object as a merge patch. docs/reference/conditions.md lists the reasons.</summary>
internal static class EgressStatus
{
    /// <returns>Null if the status matches already, or if the spec has changed since and must be reconciled again first.</returns>
    public static string? BuildPatch(EgressAddressObject egress, AddressClaimStatus result, AddressStatuses results, DateTimeOffset now)
    {
        var generation = ((EgressClaim)result.Claim).Generation;
        if (generation != egress.Metadata.Generation)
            return null;
        var (old, allocated) = (egress.Status ?? new EgressAddressStatus(), result.Allocated.Sort());
        var (reason, message) = Condition(result, allocated, [.. allocated.Where(a => NodeOf(a) is null)]);
        var (conditions, isSame) = StatusPatch.WithReadyCondition(old.Conditions ?? [], reason == "Serves", reason, message, now);
        var addresses = (result.Addresses is null ? result.Claim.StatusAddresses : allocated).Select(a => a.ToString()).ToArray();
        var node = string.Join(',', allocated.Select(NodeOf).OfType<NodeName>().Distinct());
        return isSame && old.ObservedGeneration == generation && (old.Addresses ?? []).SequenceEqual(addresses) && (old.Node ?? "") == node ? null
            : StatusPatch.Serialize(egress.Metadata.ResourceVersion!, new JsonObject
            {
                ["observedGeneration"] = generation,
                ["addresses"] = new JsonArray([.. addresses.Select(a => JsonValue.Create(a))]),
                ["node"] = node,
                ["conditions"] = conditions,
            });

        NodeName? NodeOf(IpAddress address) => results.Assignments.GetValueOrDefault(address)?.Node;
    }

    private static (string Reason, string Message) Condition(
        AddressClaimStatus result, ImmutableArray<IpAddress> allocated, ImmutableArray<IpAddress> unassigned)
    {
        var (egressIps, problem) = (string.Join(" and ", allocated), result.PendingReason);
        return result.Claim.Fault is { } fault ? ("Invalid", allocated.IsEmpty ? fault : $"{fault}; the previous spec stays in effect")
            : allocated.IsEmpty ? ("Pending", $"{problem ?? "it has no address yet"}; its pods can't reach destinations outside the cluster until it has one")
            : !unassigned.IsEmpty ? ("NoNode", $"no node has {string.Join(" and ", unassigned)} now, so its pods' egress traffic of that IP family is dropped")
            : problem is not null ? ("Incomplete", $"its pods' egress IP is {egressIps}, and their egress traffic of the other IP family is dropped: {problem}")
            : ("Serves", $"its pods' egress IP is {egressIps}");
    }
}
