using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>An address of this node under which packets from the gateway device leave it, if they come with a certain sender's MAC.</summary>
/// <param name="Number">1–4095. The MAC is <see cref="NodeRulesetSpec.EgressMac"/> with this in its last 12 bits.</param>
public sealed record NodeEgress(int Number, IPAddress Address)
{
    /// <summary>The marks of these packets, with 0 for the number. None has a bit that kube-proxy uses (0x4000 and 0x8000).</summary>
    public const uint FirstMark = 0xFAB1_0000;

    /// <summary>The mark that its packets have from before routing until they leave.</summary>
    public uint Mark => FirstMark | (uint)Number;
}
