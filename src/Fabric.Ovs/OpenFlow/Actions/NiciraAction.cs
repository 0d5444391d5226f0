namespace Fabric.Ovs.OpenFlow;

/// <summary>Subtypes of the Nicira extension actions (ovs-actions(7)).</summary>
internal enum NiciraAction : ushort
{
    Resubmit = 1,
    Note = 8,
    ResubmitTable = 14,
    OutputReg = 15,
    Learn = 16,
    Controller = 20,
    OutputReg2 = 32,
    Conjunction = 34,
    Ct = 35,
    Nat = 36,
    Controller2 = 37,
    CtClear = 43,
    ResubmitTableCt = 44,
    CheckPacketLarger = 49,
}
