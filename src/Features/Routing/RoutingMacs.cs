using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>The MACs by which bridge and host mark frames on the gateway device, because the userspace datapath has no packet mark.</summary>
public static class RoutingMacs
{
    /// <summary>The source of packets between this node's pods and a peer's that travel without encapsulation, in both directions.</summary>
    public static MacAddress Direct { get; } = new(0x0A_FA_B0_00_00_03);

    /// <summary>The source of packets that are too large for the tunnel, and the destination of the fragments that the host makes of them.</summary>
    public static MacAddress Oversize { get; } = new(0x0A_FA_B0_00_00_04);
}
