using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Routing;

/// <summary>The table, packet marks and register bits of direct routing (docs/ovs-pipeline.md).</summary>
public sealed class RoutingLayout : IFeatureTables
{
    /// <summary>Hands packets that are too large for the tunnel to the host.</summary>
    public const PipelineTable TunnelMtuTable = (PipelineTable)160;

    /// <summary>The packet mark of packets that the host routes to a peer without encapsulation.</summary>
    public const uint DirectMark = 0xFAB3_0001;

    /// <summary>The packet mark of packets that the host routes back to the bridge with the tunnel's MTU.</summary>
    public const uint OversizeMark = 0xFAB3_0002;

    /// <summary>reg0[15]: the packet comes from a peer, or goes to one, without encapsulation.</summary>
    public static Subfield Direct { get; } = OxmField.Registers[0][15, 15];

    /// <summary>reg0[16]: the packet is too large for the tunnel.</summary>
    public static Subfield Oversize { get; } = OxmField.Registers[0][16, 16];

    /// <summary>reg0[17]: a fragment that the host has made of an oversize packet.</summary>
    public static Subfield Refragmented { get; } = OxmField.Registers[0][17, 17];

    public IEnumerable<FeatureTable> Tables => [new(TunnelMtuTable, "TunnelMtu")];
}
