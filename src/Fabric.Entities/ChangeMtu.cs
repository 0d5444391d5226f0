using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Changes the MTU of a pod interface that is already attached.</summary>
public sealed record ChangeMtu(int Attempt, int MtuBytes) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.MtuBytes == MtuBytes ? null : new PortEvent.MtuChanged(MtuBytes);
}
