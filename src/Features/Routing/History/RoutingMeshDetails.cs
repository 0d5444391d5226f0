using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>Adds <c>paths</c> to each peer in <c>fabric mesh</c>: the probe results for its pod CIDRs, or null in tunnel mode.</summary>
public sealed class RoutingMeshDetails : IMeshDetails
{
    internal static ResultProperty<PeerRoute[]> Paths => new("paths", RoutingJson.Default.PeerRouteArray);

    public MeshResult AddTo(MeshResult mesh, NodeState state, NetworkName? network) => mesh with
    {
        Peers =
        [
            .. mesh.Peers.Select(entry => Paths.AddTo(entry, network is not null || state.Routing.Mode == RoutingMode.Tunnel ? null
                : [.. entry.PodCidrs.Select(cidr => state.Routing.PathTo(entry.Peer, cidr)).OfType<PeerRoute>()])),
        ],
    };
}

public static class RoutingProperties
{
    extension(PeerEntry peer)
    {
        public PeerRoute[]? Paths => RoutingMeshDetails.Paths.ReadFrom(peer);
    }
}
