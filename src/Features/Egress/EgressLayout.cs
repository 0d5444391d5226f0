using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Egress;

/// <summary>The tables, registers, tunnel keys and MACs that egress IPs use in the pipeline (docs/ovs-pipeline.md).</summary>
public sealed class EgressLayout : IFeatureTables
{
    /// <summary>Holds the flows learned from redirects, which the node that holds an egress IP sends directly to this bridge.</summary>
    public const PipelineTable RedirectTable = (PipelineTable)111;

    /// <summary>Forwards packets with an egress IP to the node that holds it, or to the host.</summary>
    public const PipelineTable AddressTable = (PipelineTable)112;

    /// <summary>
    /// The tunnel key of replies to pods whose egress IP is on another node. The pods' own packets have <see cref="EgressNumber.TunnelKey"/>.
    /// </summary>
    public static Vni ReplyKey => Vni.FirstReserved;

    /// <summary>reg0[10]: the packet arrived with an egress tunnel key. With a <see cref="Number"/> it is a peer's packet, without one a reply.</summary>
    public static Subfield IsFromTunnel { get; } = OxmField.Registers[0][10, 10];

    /// <summary>reg0[14]: a learned flow has set the tunnel endpoints for the node that holds the packet's egress IP.</summary>
    public static Subfield Redirected { get; } = OxmField.Registers[0][14, 14];

    /// <summary>reg10[0..11]: the number of the EgressAddress that applies to the packet; 0: none.</summary>
    public static Subfield Number { get; } = OxmField.Registers[10][0, 11];

    /// <summary>
    /// ct_mark[3]: a remote pod's connection leaves the cluster through this node. Replies have external source addresses, so they need a tunnel key
    /// for which the peer accepts any source.
    /// </summary>
    public static Subfield CtViaEgress { get; } = OxmField.CtMark[3, 3];

    /// <summary>ct_mark[0..3]: a commit sets <see cref="CtViaEgress"/> and clears the bits below it, which choose other paths for replies.</summary>
    public static Subfield CtReplyPath { get; } = OxmField.CtMark[0, 3];

    /// <summary>The result of <see cref="MacOf"/> with 0 as the number.</summary>
    public static MacAddress BaseMac { get; } = new(0x0A_FA_B0_E0_00_00);

    public IEnumerable<FeatureTable> Tables => [new(RedirectTable, "EgressRedirect"), new(AddressTable, "EgressAddress")];

    /// <summary>The source MAC of packets that the host translates to an egress IP.</summary>
    public static MacAddress MacOf(EgressNumber number) => new(BaseMac.Bits | number.Value);
}
