using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Sets a bit if the packet is longer than a limit, and else clears it (ovs-actions(7), check_pkt_larger).</summary>
public sealed record CheckPacketLargerAction : FlowAction
{
    /// <summary>Compares with <paramref name="frameBytes"/>, which include the Ethernet header.</summary>
    /// <exception cref="ArgumentException">The target is not one writable bit.</exception>
    public CheckPacketLargerAction(ushort frameBytes, Subfield target)
    {
        if (target.Bits != 1 || !target.Field.Writable) throw new ArgumentException($"{target} is not one writable bit", nameof(target));
        FrameBytes = frameBytes;
        Target = target;
    }

    /// <summary>The longest frame that leaves the bit cleared.</summary>
    public ushort FrameBytes { get; }

    /// <summary>The bit that receives the result.</summary>
    public Subfield Target { get; }

    internal override void AppendTo(StringBuilder s) => s.Append(CultureInfo.InvariantCulture, $"check_pkt_larger({FrameBytes})->{Target}");

    internal override void WriteTo(WireWriter w)
    {
        WriteNicira(w, NiciraAction.CheckPacketLarger, 24);
        w.U16(FrameBytes);
        w.U16((ushort)Target.Offset);
        w.U32(Target.Field.NxmHeader);
        w.Zero(6);
    }
}
