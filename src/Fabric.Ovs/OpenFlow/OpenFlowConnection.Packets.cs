namespace Fabric.Ovs.OpenFlow;

/// <summary>Packet-ins, packet-outs and fragment handling.</summary>
public sealed partial class OpenFlowConnection
{
    private volatile Action<PacketIn>? _packetReceived;
    private volatile FragmentHandling _fragments;

    /// <summary>
    /// Calls <paramref name="received"/> with each packet that a flow outputs to <see cref="OfPort.Controller"/>: from the task's completion until the
    /// connection's end. A second call replaces the callback.
    /// </summary>
    /// <remarks>
    /// Open vSwitch keeps at most 100 packets that this side has not read, and drops further ones. The meter <see cref="Meter.Controller"/> limits their rate
    /// in the datapath.
    /// </remarks>
    /// <param name="received">Runs on the receive loop, so it must return at once.</param>
    public Task ReceivePacketsAsync(Action<PacketIn> received, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(received);
        _packetReceived = received;
        return ConfigureAsync("receive packets", cancellationToken);
    }

    /// <summary>Makes this connection receive only the packets of a <see cref="ControllerAction"/> with this id, through a separate queue.</summary>
    public Task SetControllerIdAsync(ushort id, CancellationToken cancellationToken = default) =>
        WithBarrierAsync("set the controller id", (w, xid) => MessageWriter.SetControllerId(w, id, xid), cancellationToken);

    /// <summary>Completes when Open vSwitch has applied the packet's actions.</summary>
    public Task SendPacketAsync(PacketOut packet, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(packet);
        return WithBarrierAsync("send a packet", (w, xid) => MessageWriter.PacketOut(w, packet, xid), cancellationToken);
    }

    /// <summary>
    /// Sets the whole bridge's fragment handling. It lasts until ovs-vswitchd restarts or another connection sets it, which
    /// <see cref="ReceivePacketsAsync"/> does too.
    /// </summary>
    public Task SetFragmentHandlingAsync(FragmentHandling handling, CancellationToken cancellationToken = default)
    {
        _fragments = handling;
        return ConfigureAsync("set the handling of fragments", cancellationToken);
    }

    // One message carries both settings.
    private Task ConfigureAsync(string operation, CancellationToken cancellationToken) =>
        WithBarrierAsync(operation, (w, xid) => MessageWriter.SetConfig(w, xid, _fragments, _packetReceived is not null), cancellationToken);
}
