using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>The node whose address a traced packet is sent to, as the node that translates the packet knows it.</summary>
/// <param name="Peer">Null if it is the translating node itself.</param>
internal sealed record DialledNode(TunnelEvent.TunnelOpened? Peer, ImmutableArray<PodHostPort> HostPorts)
{
    /// <returns>Null if the address is no node's, or if the journal does not show what happens at its ports.</returns>
    public static DialledNode? Find(NodeState state, IpAddress? target, bool isFromPod)
    {
        if (target is not { } address || state.Services.LegacyScope is not (null or ServiceScope.All))
            return null;
        if (LocalNodeAddresses.Of(state.Bridge.Configured).Contains(address))
            return new DialledNode(null, state.Services.HostPorts ?? []);
        var translatesForPeers = isFromPod && state.Services.LegacyScope is null;
        return translatesForPeers && PeerAt(state, address) is { } peer ? new DialledNode(peer, peer.HostPorts ?? []) : null;
    }

    /// <summary>The peer that has a pod's address, or a hostNetwork pod's; null if none has.</summary>
    public static TunnelEvent.TunnelOpened? PeerOf(NodeState state, IpAddress endpoint) => state.PeerOf(endpoint) ?? PeerAt(state, endpoint);

    private static TunnelEvent.TunnelOpened? PeerAt(NodeState state, IpAddress address) =>
        state.Tunnels.Values.FirstOrDefault(peer => peer.Vteps.Contains(address) || peer.Addresses?.Contains(address) == true);
}
