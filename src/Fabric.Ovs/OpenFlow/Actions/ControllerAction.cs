using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Sends the packet to the connections with a controller id (NXAST_CONTROLLER; ovs-actions(7), "The controller action").</summary>
/// <param name="Id">
/// See <see cref="OpenFlowConnection.SetControllerIdAsync"/>. Not 0: for that id, use an output action to <see cref="OfPort.Controller"/> instead.
/// </param>
/// <param name="MeterId">The meter that limits these packets in place of <see cref="Meter.Controller"/>; 0: none. It must exist before the flow.</param>
public sealed record ControllerAction(ushort Id, uint MeterId = 0) : FlowAction
{
    private const ushort IdProperty = 1, MeterProperty = 5;

    private const byte ActionReason = 1;

    internal override void AppendTo(StringBuilder s)
    {
        s.Append(CultureInfo.InvariantCulture, $"controller(id={Id}");
        if (MeterId != 0) s.Append(CultureInfo.InvariantCulture, $",meter_id={MeterId}");
        s.Append(')');
    }

    internal override void WriteTo(WireWriter w)
    {
        if (MeterId == 0)
        {
            WriteNicira(w, NiciraAction.Controller, 16);
            w.U16(ushort.MaxValue);
            w.U16(Id);
            w.U8(ActionReason);
            w.Zero(1);
            return;
        }

        WriteNicira(w, NiciraAction.Controller2, 32);
        w.Zero(6);
        w.U16(IdProperty);
        w.U16(6);
        w.U16(Id);
        w.Zero(2);
        w.U16(MeterProperty);
        w.U16(8);
        w.U32(MeterId);
    }

    /// <summary>Reads what follows the subtype; null if the action has a setting that this type lacks.</summary>
    internal static ControllerAction? Read(NiciraAction subtype, ref WireReader r)
    {
        if (subtype == NiciraAction.Controller)
            return (r.U16(), r.U16(), r.U8()) is (ushort.MaxValue, > 0 and var controllerId, ActionReason) ? new ControllerAction(controllerId) : null;

        r.Skip(6);
        if (r.Remaining != 16) return null;
        var (first, id, second, meter) = (r.U32() >> 16, (ushort)(r.U32() >> 16), r.U32() >> 16, r.U32());
        return (first, second) is (IdProperty, MeterProperty) ? new ControllerAction(id, meter) : null;
    }
}
