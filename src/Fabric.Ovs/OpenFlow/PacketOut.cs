namespace Fabric.Ovs.OpenFlow;

/// <summary>An Ethernet frame that the controller injects (OpenFlow 1.5.1, 7.3.6).</summary>
/// <param name="Actions">Applied to the frame. Instructions such as <c>goto_table</c> are not allowed.</param>
public sealed record PacketOut(ReadOnlyMemory<byte> Frame, ActionList Actions)
{
    /// <summary>The frame's <c>in_port</c>. It matters if the actions send the frame through the tables.</summary>
    public OfPort InPort { get; init; } = OfPort.Controller;
}
