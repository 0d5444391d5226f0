using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>What the status of an EgressAddress object should say.</summary>
internal static class EgressVerdict
{
    /// <param name="held">The addresses that the object has.</param>
    /// <param name="trouble">Why it lacks an address, or has not the one that it asks for; null if it has all.</param>
    /// <param name="placeOf">The node that has an address; null: none.</param>
    public static EgressReport On(ClaimSighting seen, IEnumerable<IpAddress> held, string? trouble, Func<IpAddress, NodeName?> placeOf)
    {
        ImmutableArray<IpAddress> addresses = [.. held.Order()];
        ImmutableArray<IpAddress> nowhere = [.. addresses.Where(a => placeOf(a) is null)];
        var under = string.Join(" and ", addresses);
        return seen.Fault is { } fault ? Not("Invalid", addresses.IsEmpty ? fault : $"{fault}; until then it serves as before")
            : addresses.IsEmpty ? Not("Pending", $"{trouble ?? "it has no address yet"}; its pods reach nobody outside of the cluster until it has one")
            : !nowhere.IsEmpty ? Not("NoNode", $"no node has {string.Join(" and ", nowhere)} now, so its pods do not leave the cluster under that")
            : trouble is not null ? Not("Incomplete", $"its pods leave the cluster under {under}, and not by the other family: {trouble}")
            : Report(true, "Serves", $"its pods leave the cluster under {under}");

        EgressReport Not(string reason, string message) => Report(false, reason, message);

        EgressReport Report(bool isReady, string reason, string message) =>
            new(seen.Egress!.Generation, addresses, [.. addresses.Select(placeOf).OfType<NodeName>().Distinct()], isReady, reason, message);
    }
}
