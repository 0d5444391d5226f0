using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Finds the Service behind the node port that a traced packet is sent to, if the node's flows serve it.</summary>
internal static class TracedNodePort
{
    /// <returns>A copy of the node in which the Service listens on the traced address and port; the same node if no Service matches.</returns>
    public static PastNode WithNodePortFrontend(PastNode node, PacketQuery query) =>
        node.State.Services.Scope == ServiceScope.All && query is { Port: { } port, Target.Address: { } address }
        && LocalNodeAddresses.Of(node.State.Bridge.Configured).Contains(address)
        && node.State.Services.Frontends.FirstOrDefault(f => (f.NodePort, f.Protocol, f.IsV6) == (port, (byte)query.Protocol, address.IsV6)) is { } frontend
            ? node.With(node.State.With(node.State.Services.With(
                [frontend with { Port = frontend.NodePort, Addresses = [new ServiceAddress(address, ServiceAddressKind.External)] }], [])), node.Flows)
            : node;
}
