using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Drops packets that exceed a meter's rate. The meter must exist when the flow is added.</summary>
/// <param name="Id">The meter's number.</param>
public sealed record MeterAction(uint Id) : FlowAction
{
    internal override void AppendTo(StringBuilder s) => s.Append(CultureInfo.InvariantCulture, $"meter:{Id}");

    internal override void WriteTo(WireWriter w)
    {
        w.U16((ushort)ActionType.Meter);
        w.U16(8);
        w.U32(Id);
    }
}
