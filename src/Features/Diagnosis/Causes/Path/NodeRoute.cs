using Fabric.CommandLine;

namespace Fabric.Diagnosis.Causes;

/// <summary>A node on the way has no route, one that rejects the packets, or one to a device that leads nowhere.</summary>
internal sealed class NodeRoute() : Hypothesis(Symptom.Lost | Symptom.Unsent)
{
    /// <summary>The bridges of Docker, libvirt and Podman have private subnets that often overlap with a company's.</summary>
    private static readonly string[] s_localBridges = ["docker", "br-", "virbr", "podman"];

    protected override Verdict? Test(Case c) => c.Hops.Select(hop => Test(c, hop)).FirstOrDefault(finding => finding is not null);

    private static Finding? Test(Case c, HostHop hop)
    {
        if (hop is not (var node, var address, { IsLocal: false } route))
            return null;
        var isLocalBridge = route is { IsBridge: true, Gateway: null, Device: { } device } && c.Facts.NodeWith(address) is null
            && s_localBridges.Any(prefix => device.StartsWith(prefix, StringComparison.Ordinal));
        var reason = route switch
        {
            { RejectedBy: { } rule } => $"{node} rejects packets to {address} with its route \"{rule}\"",
            { Device: null } => $"{node} has no route to {address}",
            _ when route.IsLinkDown || isLocalBridge =>
                $"{node} routes {address} to its {(route.IsBridge ? "local bridge" : "device")} "
                    + $"{route.Device}{(route.IsLinkDown ? ", which has no carrier" : "")}",
            _ => null,
        };
        if (reason is null)
            return null;
        var changes = c.Facts.Of(node).HostChanges.Where(change => change.Concerns(address) && c.BeganAt(change.At)).TakeLast(3).Select(hop.Describe);
        var finding = c.Explain((node, address), reason, changes) with { Remedy = new Remedy($"On {node}, look at the route:", $"ip route get {address}") };
        return !route.IsBridge || route.Prefix is null ? finding
            : finding.Infer($"{route.Device} has the subnet {route.Prefix}.", $"The subnet of {route.Device} overlaps with the destination's network.");
    }
}
