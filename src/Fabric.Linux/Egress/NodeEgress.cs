using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>An egress IP of this node: the SNAT address for packets that arrive from the gateway device with a certain source MAC.</summary>
/// <param name="Number">Identifies the egress IP, 1–4095. The MAC is <see cref="NodeRulesetSpec.EgressMac"/> with this in its last 12 bits.</param>
public sealed record NodeEgress(int Number, IPAddress Address)
{
    /// <summary>The base of the egress packet marks. They avoid kube-proxy's bits (0x4000 and 0x8000).</summary>
    public const uint FirstMark = 0xFAB1_0000;

    /// <summary>The packet mark for this egress IP, set before routing.</summary>
    public uint Mark => FirstMark | (uint)Number;
}
