using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Drivers;

/// <summary>What the node needs of Open vSwitch: one bridge, its ports and its flows.</summary>
/// <remarks>
/// Used from the event loop; calls complete on it. Every call may be repeated. Failures are <see cref="SwitchException"/>; a
/// transient one means that the session is lost and <see cref="ConnectAsync"/> comes next.
/// </remarks>
public interface ISwitch
{
    /// <summary>
    /// Waits for Open vSwitch, makes the bridge with its gateway and tunnel ports, and opens a session.
    /// </summary>
    Task ConnectAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken);

    /// <summary>Whether the session is up.</summary>
    bool IsConnected { get; }

    /// <summary>The release of Open vSwitch; null while it is not known.</summary>
    string? Version { get; }

    /// <summary>
    /// How the bridge, its gateway port or its tunnel port differs from what <see cref="ConnectAsync"/> made, which repairs it; null if none does.
    /// </summary>
    string? BridgeFault { get; }

    /// <summary>Gives the gateway port the MTU of a changed configuration. The sessions and the flows stay.</summary>
    Task ResizeGatewayAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken);

    /// <summary>
    /// Called when the bridge has all its flows after <see cref="ConnectAsync"/>. Until then a restarted Open vSwitch may keep the kernel's old ones.
    /// </summary>
    Task FlowsRestoredAsync(CancellationToken cancellationToken);

    /// <summary>Fabric's ports on the bridge by name, as last heard from OVSDB.</summary>
    ImmutableSortedDictionary<InterfaceName, SwitchPort> Ports { get; }

    /// <summary>Ports on the bridge that Fabric did not make, by name, as last heard from OVSDB. O(ports).</summary>
    ImmutableSortedSet<string> ForeignPorts { get; }

    /// <summary>The paths that are watched, by peer, as last heard from OVSDB.</summary>
    ImmutableSortedDictionary<NodeName, BfdStatus> Paths { get; }

    /// <summary>Called on the loop when <see cref="Ports"/>, <see cref="Paths"/>, <see cref="BridgeFault"/> or <see cref="IsConnected"/> has changed.</summary>
    Action? Changed { get; set; }

    /// <summary>
    /// Called on the loop when somebody else has changed flows on the bridge since <see cref="ConnectAsync"/>; an old Open vSwitch may not tell.
    /// </summary>
    Action? FlowsMeddled { get; set; }

    /// <summary>What was kept with Fabric's ports on a bridge (<see cref="WantedPort.Record"/>); needs no <see cref="ConnectAsync"/>.</summary>
    Task<ImmutableArray<string>> ReadPortRecordsAsync(string bridge, CancellationToken cancellationToken);

    /// <summary>
    /// Adds ports in one transaction; returns when it is committed, before the devices are open. A port of Fabric's that is there
    /// already stays as it is.
    /// </summary>
    /// <returns>Ports that could not be added because somebody else's port has the name, each with a message for the operator.</returns>
    Task<ImmutableSortedDictionary<InterfaceName, string>> AddPortsAsync(
        ImmutableArray<WantedPort> ports, CancellationToken cancellationToken);

    /// <summary>Removes ports that Fabric made, and no others; returns when it is committed.</summary>
    Task RemovePortsAsync(ImmutableArray<InterfaceName> ports, CancellationToken cancellationToken);

    /// <summary>
    /// Changes the watched paths towards exactly these. Returns when that is committed. An existing path that is still wanted stays.
    /// </summary>
    /// <returns>False if more paths must be removed than one call removes: call again.</returns>
    Task<bool> WatchPathsAsync(ImmutableArray<WantedPath> paths, CancellationToken cancellationToken);

    /// <summary>Changes flows and groups in one bundle: all of it or nothing; returns when Open vSwitch has confirmed it.</summary>
    Task ChangeFlowsAsync(ImmutableArray<Flow> removed, ImmutableArray<Flow> added, GroupChange groups, CancellationToken cancellationToken);

    /// <summary>The flows on the bridge, whoever made them.</summary>
    /// <param name="cookie">Only those with this cookie; null for all.</param>
    Task<ImmutableArray<Flow>> DumpFlowsAsync(ulong? cookie, CancellationToken cancellationToken);

    /// <summary>The groups on the bridge, by number, whoever made them.</summary>
    Task<ImmutableArray<GroupDescription>> DumpGroupsAsync(CancellationToken cancellationToken);

    /// <summary>Deletes a group and the flows that lead to it, if they are there.</summary>
    Task DeleteGroupAsync(uint group, CancellationToken cancellationToken);

    /// <summary>Injects a frame. Nothing tells whether it arrives.</summary>
    Task SendPacketAsync(PacketOut packet, CancellationToken cancellationToken);

    /// <summary>Whether the datapath has meters; false before the first <see cref="ConnectAsync"/>.</summary>
    bool HasMeters { get; }

    /// <summary>The meters on the bridge, whoever made them.</summary>
    Task<ImmutableArray<Meter>> DumpMetersAsync(CancellationToken cancellationToken);

    /// <summary>Adds a meter, or changes the one of its number.</summary>
    Task SetMeterAsync(Meter meter, CancellationToken cancellationToken);

    /// <summary>Deletes a meter and the flows that lead through it, if they are there.</summary>
    Task DeleteMeterAsync(uint meter, CancellationToken cancellationToken);

    /// <summary>Deletes the connections that these addresses began or answer. It may take long, and other calls go on meanwhile.</summary>
    Task FlushConnectionsAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken);

    /// <summary>The same for the connections that match any of the filters. Each filter names an address.</summary>
    Task FlushConnectionsAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken);
}

/// <summary>A change of groups together with flows.</summary>
/// <param name="Set">Added or changed, in this order, before any flow that leads to them.</param>
/// <param name="Deleted">Deleted after the flows that have led to them.</param>
public sealed record GroupChange(ImmutableArray<GroupDescription> Set, ImmutableArray<uint> Deleted)
{
    public static GroupChange None { get; } = new([], []);

    public bool IsEmpty => Set.IsEmpty && Deleted.IsEmpty;
}

/// <summary>A port of the bridge that Fabric made, as OVSDB has it.</summary>
/// <param name="Attachment">Null for the bridge's own ports (gateway, tunnel, paths to peers).</param>
/// <param name="OfPort">Null until Open vSwitch has opened the device, or if it could not.</param>
/// <param name="Error">Open vSwitch's words if it could not.</param>
public sealed record SwitchPort(InterfaceName Name, AttachmentId? Attachment, Messages.OfPort? OfPort, string? Error, string InterfaceUuid);

/// <summary>The wanted port of a pod.</summary>
/// <param name="Record">The attachment as JSON, from which a node that lost its journal rebuilds it.</param>
public sealed record WantedPort(InterfaceName Name, AttachmentId Attachment, Messages.OfPort OfPort, MacAddress Mac, PodRef? Pod, string Record);

/// <summary>A path whose liveness Open vSwitch is to watch.</summary>
/// <param name="Local">This node's VTEP address, of the same family as <paramref name="Remote"/>, the peer's.</param>
public sealed record WantedPath(NodeName Peer, IpAddress Local, IpAddress Remote);

/// <summary>What Open vSwitch's BFD (RFC 5880) says of the path to a peer.</summary>
/// <param name="State"><c>up</c>, <c>down</c>, <c>init</c> or <c>admin_down</c>; null while Open vSwitch has not said anything.</param>
/// <param name="Diagnostic">Why the session was last taken down, in Open vSwitch's words; null if it never was.</param>
public sealed record BfdStatus(NodeName Peer, string? State, string? Diagnostic)
{
    public bool IsUp => State == "up";
}

/// <summary>Open vSwitch declined something or went away; the message carries its own text.</summary>
public sealed class SwitchException(string operation, string message, bool isTransient, Exception? inner = null)
    : Exception(message, inner)
{
    public string Operation { get; } = operation;

    public bool IsTransient { get; } = isTransient;

    /// <summary>Whether Open vSwitch refused a flow, group or meter. Nothing of the request took effect, and the session goes on.</summary>
    public bool IsRefusal { get; init; }
}
