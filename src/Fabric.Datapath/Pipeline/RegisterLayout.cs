using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>The core's register bits, and those through which independent features exchange data.</summary>
/// <remarks>A feature declares the bits that only it uses. docs/ovs-pipeline.md lists all of them.</remarks>
public static class RegisterLayout
{
    /// <summary>reg0[0..3]: a <see cref="PacketSource"/>.</summary>
    public static Subfield Source { get; } = OxmField.Registers[0][0, 3];

    /// <summary>reg0[1..3]: <see cref="Source"/> without its lowest bit. One value matches pods and the gateway, but neither tunnels nor uplinks.</summary>
    public static Subfield SourceHighBits { get; } = OxmField.Registers[0][1, 3];

    /// <summary>
    /// reg0[4]: the node itself is the sender. Its packets come from the gateway port, with the pod CIDR's base address + 2 as source. Both are needed: the
    /// gateway port also carries kube-proxy's traffic, and an address can be forged.
    /// </summary>
    public static Subfield FromNode { get; } = OxmField.Registers[0][4, 4];

    /// <summary>reg0[0..4]: <see cref="Source"/> and <see cref="FromNode"/>, which the Classifier table writes together.</summary>
    public static Subfield SourceAndNode { get; } = OxmField.Registers[0][0, 4];

    /// <summary>reg0[5]: the bridge has applied DNAT to the packet.</summary>
    public static Subfield Translated { get; } = OxmField.Registers[0][5, 5];

    /// <summary>reg1: the OpenFlow port that the Output table sends to; 0 until the Forward table sets it.</summary>
    public static Subfield OutPort { get; } = OxmField.Registers[CoreRegisters.OutPort].All;

    /// <summary>reg2: the network, by its VNI; the same number on every node.</summary>
    public static Subfield Network { get; } = OxmField.Registers[2].All;

    /// <summary>reg3[0..15]: the network's conntrack zone on this node; never 0, the host's own zone.</summary>
    public static Subfield Zone { get; } = OxmField.Registers[CoreRegisters.Zone][0, 15];

    /// <summary>reg4: holds one address while the ArpNdResponder table swaps sender and target.</summary>
    public static Subfield Scratch { get; } = OxmField.Registers[4].All;

    /// <summary>reg5: the number of the ingress rule that accepted the packet; 0 if no rule was needed.</summary>
    public static Subfield IngressRule { get; } = OxmField.Registers[5].All;

    /// <summary>reg6: the number of the egress rule that accepted the packet; 0 if no rule was needed.</summary>
    public static Subfield EgressRule { get; } = OxmField.Registers[6].All;

    /// <summary>reg8: the number of the select group that chooses the packet's backend.</summary>
    public static Subfield SelectGroup { get; } = OxmField.Registers[8].All;

    /// <summary>The bits of <see cref="SelectGroup"/> that identify the frontend: the address and port that the client connected to.</summary>
    public const uint FrontendMask = (1 << 20) - 1;

    /// <summary>The value of <see cref="SourceAndNode"/>.</summary>
    internal static uint Encode(PacketSource source, bool fromNode = false) =>
        (uint)source | (fromNode ? 1u << FromNode.Offset : 0);
}

/// <summary>
/// The class of a packet's input port, stored in <see cref="RegisterLayout.Source"/>. 0 is unused, and Classifier drops packets from unknown ports,
/// so that no packet counts as a pod's by default.
/// </summary>
public enum PacketSource : byte
{
    /// <summary>From another node, through the tunnel. The inner source address was checked against that node's CIDRs.</summary>
    Tunnel = 1,

    /// <summary>From the host, by the gateway port: its own packets and those it forwards.</summary>
    Gateway = 2,

    /// <summary>From a pod on this node.</summary>
    Pod = 3,

    /// <summary>From a host outside of the cluster that is on a provider network.</summary>
    Uplink = 4,
}
