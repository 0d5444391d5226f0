using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Locates the source and target of a traced packet on the nodes.</summary>
/// <remarks>
/// An address that no pod has is reached through the host network: it is the node itself, another host, or a Service that the host translates. If it is in
/// the pod CIDR of a peer whose journal is not available, its packets arrive through the tunnel from that peer.
/// </remarks>
public static class PacketLocator
{
    private sealed record LocatedEndpoint(PastNode? Node, AttachmentId? Id, PortState? Port, IpAddress Address);

    /// <returns>The ingress port and both addresses; null if they can't be resolved, with the reason in <paramref name="error"/>.</returns>
    public static (PacketLocation From, IpAddress Source, IpAddress Target, AttachmentId? TargetAttachment)? Find(
        ImmutableArray<PastNode> nodes, PacketQuery query, out string? error)
    {
        var sources = FindEndpoints(nodes, query.Source).RemoveAll(e => e.Port is null && IsPodAddress(nodes, e.Address));
        var targets = FindEndpoints(nodes, query.Target);
        if (sources.IsEmpty || targets.IsEmpty)
        {
            error = NotAttachedMessage(sources.IsEmpty ? query.Source : query.Target, nodes);
            return null;
        }
        error = null;
        foreach (var source in sources)
        {
            foreach (var target in targets.Where(t => t.Address.IsV6 == source.Address.IsV6 && (SameNetwork(source, t) || IsRouted(source) && IsRouted(t)))
                         .OrderBy(t => SameNetwork(source, t) ? 0 : 1))
            {
                if (FindIngress(nodes, source, target) is { } from)
                    return (from, source.Address, target.Address, target.Id);
            }
        }
        if (!sources.Any(s => targets.Any(t => t.Address.IsV6 == s.Address.IsV6)))
            error = $"{query.Source} and {query.Target} have no addresses of the same family";
        else if (sources.Concat(targets).All(e => e.Port is null))
            error = $"neither {query.Source} nor {query.Target} is a pod of {Names(nodes)}";
        else
            error = $"{query.Source} and {query.Target} are in different networks";
        return null;
    }

    private static ImmutableArray<LocatedEndpoint> FindEndpoints(ImmutableArray<PastNode> nodes, PacketEndpoint endpoint)
    {
        ImmutableArray<LocatedEndpoint> attached =
        [
            .. from node in nodes
            from port in node.State.Ports
            where port.Value.IsDesired && port.Value.OfPort is not null && endpoint.Matches(port.Value)
            // A pod has one interface on the default network; prefer that one.
            orderby port.Value.Request!.Virtual is null ? 0 : 1
            from address in port.Value.Addresses
            where endpoint.Address is null || address.Address == endpoint.Address
            orderby address.Address.IsV6
            select new LocatedEndpoint(node, port.Key, port.Value, address.Address),
        ];
        return attached.IsEmpty && endpoint.Address is { } bareAddress ? [new LocatedEndpoint(null, null, null, bareAddress)] : attached;
    }

    /// <summary>
    /// Whether the address is routed to a node and is not one of the two that are reserved for the gateway (docs/reference/pod-network.md).
    /// </summary>
    private static bool IsPodAddress(ImmutableArray<PastNode> nodes, IpAddress address) => nodes.Any(n =>
        n.State.IsRoutedLocally(address) && !GatewayLayout.Addresses(n.State.PodCidrs).Any(local => local.Value == address));

    private static bool SameNetwork(LocatedEndpoint first, LocatedEndpoint second) => first.Port is null || second.Port is null
        || first.Port.Request!.Virtual?.Network == second.Port.Request!.Virtual?.Network;

    /// <summary>Whether the cluster router connects the endpoint's network to others.</summary>
    private static bool IsRouted(LocatedEndpoint endpoint) =>
        endpoint.Port?.Request!.Virtual is { } virtualPort && endpoint.Node!.State.Networks.GetValueOrDefault(virtualPort.Network)?.IsRouted == true;

    private static PacketLocation? FindIngress(ImmutableArray<PastNode> nodes, LocatedEndpoint source, LocatedEndpoint target)
    {
        if (source.Port is { } port)
        {
            return new PacketLocation(source.Node!, port.OfPort!.Value.Value, port.Request!.Mac, source.Id, DisplayNameOf(source.Id!.Value, port));
        }
        var host = nodes.FirstOrDefault(n => n.State.IsRoutedLocally(source.Address)) ?? target.Node;
        if (host?.Bridge is not { } bridge)
            return null;
        var peer = host.State.PeerOf(source.Address);
        if (peer is null)
            return new PacketLocation(host, bridge.GatewayOfPort.Value, bridge.GatewayMac, null, "the host");
        return new PacketLocation(host, bridge.TunnelOfPort.Value, VirtualMac.Value, null, $"the tunnel from {peer.Peer}")
        {
            Vtep = peer.Vteps.FirstOrDefault(v => bridge.Vteps.Any(local => local.IsV6 == v.IsV6)),
        };
    }

    public static string DisplayNameOf(AttachmentId id, PortState port) =>
        port.Request?.Pod is { } pod ? $"pod {pod}" : $"container {id.Container}";

    private static string NotAttachedMessage(PacketEndpoint endpoint, ImmutableArray<PastNode> nodes) => $"{endpoint} is not attached to {Names(nodes)}";

    private static string Names(ImmutableArray<PastNode> nodes) => string.Join(", ", nodes.Select(n => n.Name));

    /// <summary>Whether an address belongs to no pod and no node.</summary>
    public static bool IsExternal(ImmutableArray<PastNode> nodes, IpAddress address) => !nodes.Any(node => IsInCluster(node, address));

    private static bool IsInCluster(PastNode node, IpAddress address) =>
        node.State.Bridge.Configured is { } bridge && (LocalNodeAddresses.Of(bridge).Contains(address) || bridge.ClusterCidrs.Any(c => c.Contains(address)))
        || node.State.Tunnels.Values.Any(t => t.Vteps.Contains(address))
        || node.State.Ports.Values.Any(p => p.Addresses.Any(a => a.Address == address));
}

/// <summary>The port at which a packet enters or leaves a bridge.</summary>
/// <param name="Port">The OpenFlow port.</param>
/// <param name="Mac">The MAC address behind the port.</param>
/// <param name="Attachment">Null for the gateway port and the tunnel port.</param>
/// <param name="DisplayName">The display name, such as <c>pod default/web-0</c> or <c>the host</c>.</param>
public sealed record PacketLocation(PastNode Node, uint Port, MacAddress Mac, AttachmentId? Attachment, string DisplayName)
{
    /// <summary>The source VTEP, if the packet arrives at the tunnel port.</summary>
    public IpAddress? Vtep { get; init; }
}
