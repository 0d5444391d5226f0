using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Services;

/// <summary>The host port that a traced packet from a pod or an external client is sent to.</summary>
internal sealed record TracedHostPort(ushort Port, ServiceEndpoint Endpoint)
{
    /// <returns>Null if the packet is not to a host port.</returns>
    public static TracedHostPort? Find(ImmutableArray<PastNode> nodes, PacketQuery query)
    {
        if (query is not { Port: { } port, Target.Address: { } address })
            return null;
        var client = nodes.FirstOrDefault(node => TracedService.HasPod(node, query.Source));
        var isExternal = query.Source.Address is { } source && PacketLocator.IsExternal(nodes, source);
        var hostPorts = (client is not null ? [client] : isExternal ? nodes : [])
            .SelectMany(node => DialledNode.Find(node.State, address, isFromPod: client is not null)?.HostPorts ?? []);
        return HostPortRouting.Route(hostPorts, address, (byte)query.Protocol, port) is { } endpoint ? new TracedHostPort(port, endpoint) : null;
    }

    public PacketQuery QueryToEndpoint(PacketQuery query) => query with { Target = new PacketEndpoint(null, Endpoint.Address), Port = Endpoint.Port };

    public override string ToString() => $"host port {Port} is forwarded to {Endpoint}";
}
