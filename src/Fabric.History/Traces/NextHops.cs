using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds a pod's next hop for off-link destinations: the virtual router, or the next pod of a service chain.</summary>
internal static class NextHops
{
    /// <summary>The destination MAC of a pod's frame.</summary>
    public static MacAddress MacOf(PastNode node, PortState port, IpAddress destination) =>
        RouteOf(port, destination)?.Gateway is { } gateway && port.Request!.Virtual is { } virtualPort
            && node.State.Networks.GetValueOrDefault(virtualPort.Network)?.Transits?.FirstOrDefault(t => t.Address == gateway) is { } transit
                ? transit.Mac
                : VirtualMac.Value;

    /// <summary>The interface through which a pod forwards a packet; null if it does not forward it.</summary>
    /// <param name="ingress">The ingress interface.</param>
    public static PortState? EgressPort(PastNode node, AttachmentId ingress, IpAddress destination)
    {
        var interfaces = node.State.Ports.Where(p => p.Key.Container == ingress.Container && p.Value.IsDesired).Select(p => p.Value).ToArray();
        if (node.State.Ports[ingress].Request?.Chains?.Forwards != true || interfaces.Any(p => p.Addresses.Any(a => a.Address == destination)))
            return null;
        return interfaces.FirstOrDefault(p => p.Request!.Virtual is { } virtualPort
                && node.State.Networks.GetValueOrDefault(virtualPort.Network)?.Subnets.Any(s => s.Cidr.Contains(destination)) == true)
            ?? interfaces.Where(p => RouteOf(p, destination) is not null).MaxBy(p => RouteOf(p, destination)!.Destination.PrefixLength);
    }

    private static PodRoute? RouteOf(PortState port, IpAddress destination) => port.Request?.Chains?.Routes
        .Where(r => r.Destination.IsV6 == destination.IsV6 && r.Destination.Contains(destination)).MaxBy(r => r.Destination.PrefixLength);
}
