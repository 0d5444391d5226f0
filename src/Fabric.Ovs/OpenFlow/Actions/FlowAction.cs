using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// An OpenFlow action: an immutable record, created by this class's static methods. <see cref="object.ToString"/> returns the text that ovs-ofctl
/// prints for OpenFlow 1.5 (ovs-actions(7)).
/// </summary>
/// <remarks>
/// OpenFlow 1.5 has one way to write a field (set_field with a mask) where 1.0–1.4 had several (reg_load,
/// mod_nw_src), so what Open vSwitch returns compares equal to what was sent.
/// </remarks>
public abstract partial record FlowAction
{
    private protected FlowAction()
    {
    }

    /// <summary>Whether this is an OpenFlow instruction, which is encoded outside the action list.</summary>
    internal virtual bool IsInstruction => false;

    /// <summary>The text of ovs-ofctl.</summary>
    public sealed override string ToString()
    {
        var s = new StringBuilder();
        AppendTo(s);
        return s.ToString();
    }

    internal abstract void AppendTo(StringBuilder s);

    /// <summary>Appends the action in the wire format of OpenFlow 1.5, a multiple of 8 bytes.</summary>
    internal abstract void WriteTo(WireWriter w);

    /// <summary>Starts a Nicira action: type, length (with the header's 10 bytes), vendor, subtype.</summary>
    private protected static void WriteNicira(WireWriter w, NiciraAction subtype, int length)
    {
        w.U16((ushort)ActionType.Experimenter);
        w.U16((ushort)length);
        w.U32(WireConstants.NiciraVendor);
        w.U16((ushort)subtype);
    }
}

/// <summary>Action types of OpenFlow 1.5.1, 7.2.6.</summary>
internal enum ActionType : ushort
{
    Output = 0,
    PushVlan = 17,
    PopVlan = 18,
    Group = 22,
    DecNwTtl = 24,
    SetField = 25,
    CopyField = 28,
    Meter = 29,
    Experimenter = 0xffff,
}

/// <summary>Instruction types of OpenFlow 1.5.1, 7.2.5.</summary>
internal enum InstructionType : ushort
{
    GotoTable = 1,
    ApplyActions = 4,
}
