using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Datapath.Pipeline;

/// <summary>The inputs for one network's flows on this node, apart from its pods and peers.</summary>
public sealed record NetworkParameters
{
    /// <summary>The cluster-wide MAC of the virtual router. Every address resolves to it, and it is the source of every frame to a pod.</summary>
    public required MacAddress VirtualMac { get; init; }

    /// <summary>The network's number on the wire and in <see cref="RegisterLayout.Network"/>.</summary>
    public required Vni Vni { get; init; }

    /// <summary>The network's conntrack zone on this node, 1–65535; 0 is the host's own zone.</summary>
    public required ushort ConntrackZone { get; init; }

    /// <summary>The addresses of all of the network's pods and gateways, one block or more per family in use.</summary>
    public required ImmutableArray<Cidr> ClusterCidrs { get; init; }

    /// <summary>The tunnel port with <c>remote_ip=flow, key=flow</c>.</summary>
    public required OfPort TunnelPort { get; init; }

    /// <summary>
    /// The overlay's UDP destination port, 4789 for VXLAN and 6081 for Geneve; 0 for GRE, which has none.
    /// </summary>
    public required ushort OverlayUdpPort { get; init; }

    /// <summary>
    /// This node's own VTEP addresses, at most one per family; a peer is reached in a family that both have.
    /// </summary>
    public required ImmutableArray<IpAddress> LocalVteps { get; init; }

    /// <summary>Those of <see cref="LocalVteps"/> that the tunnel port can use; null: all.</summary>
    public ImmutableArray<IpAddress>? TunnelEndpoints { get; init; }

    /// <summary>Whether flows set the tunnel's source to the local VTEP. Otherwise routing chooses it, and may pick another local address.</summary>
    public bool SetsTunnelSource { get; init; }

    /// <summary>Whether the bridge uses the userspace datapath, whose conntrack yields fragments rather than the reassembled datagram.</summary>
    public bool IsUserspace { get; init; }

    /// <summary>The host's port; null for a network without a path to the host.</summary>
    public GatewayEndpoint? Gateway { get; init; }

    /// <summary>
    /// Whether the cluster's router joins the network with all others that are routed. These have the same <see cref="ConntrackZone"/>, and their
    /// addresses do not overlap.
    /// </summary>
    public bool IsRouted { get; init; }

    /// <summary>The router's own addresses in a routed network.</summary>
    public ImmutableArray<IpAddress> RouterAddresses { get; init; } = [];

    /// <summary>The port to hosts on this network that are outside the cluster; null if this node has none.</summary>
    public Uplink? Uplink { get; init; }

    /// <summary>The pods, on any node, that forward a service chain's traffic on this network.</summary>
    public ImmutableArray<TransitPod> TransitPods { get; init; } = [];

    /// <summary>The owner id in the cookies of the network's own flows.</summary>
    public ulong OwnerId { get; init; }
}
