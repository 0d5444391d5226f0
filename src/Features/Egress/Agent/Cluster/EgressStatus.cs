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
    public static string? Of(EgressAddressObject egress, ClaimAnswer answer, AddressAnswers all, DateTimeOffset now)
    {
        var generation = ((EgressClaim)answer.Claim).Generation;
        if (generation != egress.Metadata.Generation)
            return null;
        var (old, held) = (egress.Status ?? new EgressAddressStatus(), answer.Held.Sort());
        var (reason, message) = Condition(answer, held, [.. held.Where(a => NodeOf(a) is null)]);
        var (conditions, isSame) = StatusPatch.Conditions(old.Conditions ?? [], reason == "Serves", reason, message, now);
        var (addresses, node) = (held.Select(a => a.ToString()).ToArray(), string.Join(',', held.Select(NodeOf).OfType<NodeName>().Distinct()));
        return isSame && old.ObservedGeneration == generation && (old.Addresses ?? []).SequenceEqual(addresses) && (old.Node ?? "") == node ? null
            : StatusPatch.Text(egress.Metadata.ResourceVersion!, new JsonObject
            {
                ["observedGeneration"] = generation,
                ["addresses"] = new JsonArray([.. addresses.Select(a => JsonValue.Create(a))]),
                ["node"] = node,
                ["conditions"] = conditions,
            });

        NodeName? NodeOf(IpAddress address) => all.Places.GetValueOrDefault(address)?.Node;
    }

    private static (string Reason, string Message) Condition(ClaimAnswer answer, ImmutableArray<IpAddress> held, ImmutableArray<IpAddress> unassigned)
    {
        var (egressIps, problem) = (string.Join(" and ", held), answer.Trouble);
        return answer.Claim.Fault is { } fault ? ("Invalid", held.IsEmpty ? fault : $"{fault}; the previous spec stays in effect")
            : held.IsEmpty ? ("Pending", $"{problem ?? "it has no address yet"}; its pods can't reach destinations outside the cluster until it has one")
            : !unassigned.IsEmpty ? ("NoNode", $"no node has {string.Join(" and ", unassigned)} now, so its pods' egress traffic of that IP family is dropped")
            : problem is not null ? ("Incomplete", $"its pods' egress IP is {egressIps}, and their egress traffic of the other IP family is dropped: {problem}")
            : ("Serves", $"its pods' egress IP is {egressIps}");
    }
}
