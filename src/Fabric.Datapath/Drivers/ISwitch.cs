using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Drivers;

/// <summary>The Open vSwitch operations that the agent needs for one bridge, its ports and its flows.</summary>
/// <remarks>
/// Used from the event loop; calls complete on it. Every call may be repeated. Failures are <see cref="SwitchException"/>; a
/// transient one means that the session is lost and <see cref="ConnectAsync"/> comes next.
/// </remarks>
public interface ISwitch
{
    /// <summary>
    /// Waits for Open vSwitch, creates the bridge with its gateway and tunnel ports, and opens a session.
    /// </summary>
    Task ConnectAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken);

    /// <summary>Whether the session is up.</summary>
    bool IsConnected { get; }

    /// <summary>The release of Open vSwitch; null while it is not known.</summary>
    string? Version { get; }

    /// <summary>
    /// Describes drift in the bridge's settings, gateway port or tunnel port; null if there is none. <see cref="ConnectAsync"/> repairs it.
    /// </summary>
    string? BridgeDrift { get; }

    /// <summary>Gives the gateway port the MTU of a changed configuration. The sessions and the flows stay.</summary>
    Task SetGatewayMtuAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken);

    /// <summary>
    /// Call it once all flows are installed after <see cref="ConnectAsync"/>. Until then, a restarted Open vSwitch may keep old datapath flows.
    /// </summary>
    Task CompleteFlowRestoreAsync(CancellationToken cancellationToken);

    /// <summary>Fabric's ports on the bridge by name, as last reported by OVSDB.</summary>
    ImmutableSortedDictionary<InterfaceName, SwitchPort> Ports { get; }

    /// <summary>The names of the bridge's ports that Fabric did not create, as last reported by OVSDB. O(ports).</summary>
    ImmutableSortedSet<string> ForeignPorts { get; }

    /// <summary>The BFD status of each monitored peer, as last reported by OVSDB.</summary>
    ImmutableSortedDictionary<NodeName, BfdStatus> BfdSessions { get; }

    /// <summary>
    /// Called on the loop when <see cref="Ports"/>, <see cref="BfdSessions"/>, <see cref="BridgeDrift"/> or <see cref="IsConnected"/> has changed.
    /// </summary>
    Action? Changed { get; set; }

    /// <summary>
    /// Called on the loop when another program changes the bridge's flows after <see cref="ConnectAsync"/>. Old versions of Open vSwitch may not
    /// report this.
    /// </summary>
    Action? FlowsChangedExternally { get; set; }

    /// <summary>Completes when <see cref="Ports"/> has every change that other programs committed before this call.</summary>
    Task RefreshPortsAsync(CancellationToken cancellationToken);

    /// <summary>Reads the <see cref="DesiredPort.Record"/> of each of Fabric's ports on a bridge. Works without <see cref="ConnectAsync"/>.</summary>
    Task<ImmutableArray<string>> ReadPortRecordsAsync(string bridge, CancellationToken cancellationToken);

    /// <summary>
    /// Adds ports in one transaction; returns when it is committed, before the devices are open. A port of Fabric's that is there
    /// already stays as it is.
    /// </summary>
    /// <returns>The ports whose names are taken by foreign ports, each with a message for the operator.</returns>
    Task<ImmutableSortedDictionary<InterfaceName, string>> AddPortsAsync(
        ImmutableArray<DesiredPort> ports, CancellationToken cancellationToken);

    /// <summary>Removes ports that Fabric made, and no others; returns when it is committed.</summary>
    Task RemovePortsAsync(ImmutableArray<InterfaceName> ports, CancellationToken cancellationToken);

    /// <summary>Adds and removes BFD ports to match these paths, and returns after the commit. Ports that already match are kept.</summary>
    /// <returns>False if the limit on removals per call was reached: call again.</returns>
    Task<bool> SyncBfdPortsAsync(ImmutableArray<BfdPath> paths, CancellationToken cancellationToken);

    /// <summary>Changes flows and groups in one atomic bundle, and returns when Open vSwitch has confirmed it.</summary>
    Task ChangeFlowsAsync(ImmutableArray<Flow> removed, ImmutableArray<Flow> added, GroupChange groups, CancellationToken cancellationToken);

    /// <summary>The flows on the bridge, including foreign ones.</summary>
    /// <param name="cookie">Only those with this cookie; null for all.</param>
    Task<ImmutableArray<Flow>> DumpFlowsAsync(ulong? cookie, CancellationToken cancellationToken);

    /// <summary>The groups on the bridge by number, including foreign ones.</summary>
    Task<ImmutableArray<GroupDescription>> DumpGroupsAsync(CancellationToken cancellationToken);

    /// <summary>Deletes a group, if it exists, and the flows that refer to it.</summary>
    Task DeleteGroupAsync(uint group, CancellationToken cancellationToken);

    /// <summary>Injects a frame. Delivery is not confirmed.</summary>
    Task SendPacketAsync(PacketOut packet, CancellationToken cancellationToken);

    /// <summary>Whether the datapath has meters; false before the first <see cref="ConnectAsync"/>.</summary>
    bool HasMeters { get; }

    /// <summary>The meters on the bridge, including foreign ones.</summary>
    Task<ImmutableArray<Meter>> DumpMetersAsync(CancellationToken cancellationToken);

    /// <summary>Adds a meter, or modifies the meter with the same id.</summary>
    Task SetMeterAsync(Meter meter, CancellationToken cancellationToken);

    /// <summary>Deletes a meter, if it exists, and the flows that use it.</summary>
    Task DeleteMeterAsync(uint meter, CancellationToken cancellationToken);

    /// <summary>Deletes the connections in which one of these addresses is the client or the server. May be slow, but does not block other calls.</summary>
    Task FlushConnectionsAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken);

    /// <summary>Deletes the connections that match any of the filters, without blocking other calls. Each filter must contain an address.</summary>
    Task FlushConnectionsAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken);
}

/// <summary>The group changes in a bundle.</summary>
/// <param name="Set">Added or modified in this order, before any flow that refers to them.</param>
/// <param name="Deleted">Deleted after the flows that referred to them.</param>
public sealed record GroupChange(ImmutableArray<GroupDescription> Set, ImmutableArray<uint> Deleted)
{
    public static GroupChange None { get; } = new([], []);

    public bool IsEmpty => Set.IsEmpty && Deleted.IsEmpty;
}

/// <summary>A port of the bridge that Fabric made, as OVSDB has it.</summary>
/// <param name="Attachment">Null for the bridge's own ports (gateway, tunnel, BFD).</param>
/// <param name="OfPort">Null until Open vSwitch has opened the device, or if it could not.</param>
/// <param name="Error">Open vSwitch's error message if it could not open the device.</param>
public sealed record SwitchPort(InterfaceName Name, AttachmentId? Attachment, Messages.OfPort? OfPort, string? Error, string InterfaceUuid);

/// <summary>The desired configuration of a pod's bridge port.</summary>
/// <param name="Record">The attachment as JSON, from which a node that lost its journal rebuilds it.</param>
public sealed record DesiredPort(InterfaceName Name, AttachmentId Attachment, Messages.OfPort OfPort, MacAddress Mac, PodRef? Pod, string Record);

/// <summary>A path to a peer that BFD should monitor.</summary>
/// <param name="Local">This node's VTEP address, of the same family as <paramref name="Remote"/>, the peer's.</param>
public sealed record BfdPath(NodeName Peer, IpAddress Local, IpAddress Remote);

/// <summary>The status of the BFD session (RFC 5880) with a peer.</summary>
/// <param name="State"><c>up</c>, <c>down</c>, <c>init</c> or <c>admin_down</c>; null until Open vSwitch reports a state.</param>
/// <param name="Diagnostic">Open vSwitch's reason for the session's last failure; null if it never failed.</param>
public sealed record BfdStatus(NodeName Peer, string? State, string? Diagnostic)
{
    public bool IsUp => State == "up";
}

/// <summary>Open vSwitch rejected a request or is unavailable. The message includes its error text.</summary>
public sealed class SwitchException(string operation, string message, bool isTransient, Exception? inner = null)
    : Exception(message, inner)
{
    public string Operation { get; } = operation;

    public bool IsTransient { get; } = isTransient;

    /// <summary>Whether Open vSwitch refused a flow, group or meter. The request had no effect, and the session remains usable.</summary>
    public bool IsRefusal { get; init; }
}
