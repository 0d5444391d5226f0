using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>The node's operations on user-managed bridges. They affect only the ports of its own pods.</summary>
/// <remarks>
/// Used from the event loop; calls complete on it. Every call is idempotent. Failures are <see cref="SwitchException"/>. In every call, <c>database</c> is
/// the OVSDB endpoint, or empty for the agent's own Open vSwitch. Each database is connected on first use. A call sees what other programs committed before it.
/// </remarks>
public interface IUserBridges
{
    /// <summary>Called on the loop when a port that was passed to <see cref="EnsurePortsAsync"/>, or its bridge, may have changed.</summary>
    Action? Changed { get; set; }

    /// <summary>The connected databases.</summary>
    ImmutableArray<string> Databases { get; }

    /// <summary>All bridges by name, except filter bridges.</summary>
    Task<ImmutableSortedDictionary<string, UserBridge>> ReadAsync(string database, CancellationToken cancellationToken);

    /// <summary>Creates missing ports, and restores changed ports to the desired state. Returns after the commit.</summary>
    /// <param name="ports">Called after earlier changes to the database have completed. Otherwise a port removed in the meantime would be recreated.</param>
    /// <returns>The differences found, for each port that was not in the desired state.</returns>
    Task<ImmutableArray<UserPortRepair>> EnsurePortsAsync(
        string database, Func<ImmutableArray<DesiredUserPort>> ports, CancellationToken cancellationToken);

    /// <summary>Finds which of these devices no longer exist on the node. A port without its device can't be repaired.</summary>
    Task<ImmutableSortedSet<InterfaceName>> FindMissingDevicesAsync(ImmutableArray<InterfaceName> devices, CancellationToken cancellationToken);

    /// <summary>Completes when Open vSwitch has opened the port's device.</summary>
    /// <param name="needsLink">Whether to wait until its link is up too.</param>
    /// <exception cref="SwitchException">Open vSwitch could not open the device.</exception>
    Task<UserPort> WhenUpAsync(string database, InterfaceName name, bool needsLink, CancellationToken cancellationToken);

    /// <summary>Changes a port's roles in the mirrors of its bridge, as ovs-cni's mirror plugins do. A missing port is skipped.</summary>
    /// <remarks>
    /// Like ovs-cni, it also removes the bridge's empty mirrors that are marked as ovs-cni's. It waits briefly first, because ovs-cni may be about to add
    /// ports to them.
    /// </remarks>
    Task UpdateMirrorsAsync(string database, MirrorChange change, CancellationToken cancellationToken);

    /// <summary>Removes this node's ports for which <paramref name="shouldKeep"/> is false, with their filter bridges. Other ports are left alone.</summary>
    Task PrunePortsAsync(string database, Predicate<AttachmentId> shouldKeep, CancellationToken cancellationToken);

    /// <summary>Removes the port that ovs-cni created for a container's interface.</summary>
    /// <param name="sandbox">
    /// The <c>CNI_NETNS</c> that ovs-cni received. If empty, it is no longer known, and any port with that interface name whose device is gone matches.
    /// </param>
    /// <param name="representor">The port's device if the interface is a virtual function, whose representor outlives the pod; otherwise null.</param>
    /// <returns>The port's name; null if there was none.</returns>
    Task<string?> RemoveOvsCniPortAsync(
        string database, string sandbox, InterfaceName ifName, InterfaceName? representor, CancellationToken cancellationToken);

    /// <summary>Removes the ports of ovs-cni whose device Open vSwitch could not open, as each ADD of ovs-cni does.</summary>
    Task PruneOvsCniPortsAsync(string database, CancellationToken cancellationToken);

    /// <summary>The records stored with this node's ports (<see cref="DesiredUserPort.Record"/>).</summary>
    Task<ImmutableArray<string>> ReadPortRecordsAsync(string database, CancellationToken cancellationToken);
}

/// <summary>A user-managed bridge.</summary>
/// <param name="IsUserspace">Whether its datapath is <c>netdev</c>.</param>
/// <param name="Devices">The names of its ports' interfaces, and of the devices behind filter bridges.</param>
public sealed record UserBridge(string Name, bool IsUserspace, ImmutableSortedSet<string> Devices)
{
    public ImmutableArray<PortOnBridge> Ports { get; init; } = [];

    public ImmutableArray<MirrorOnBridge> Mirrors { get; init; } = [];
}

/// <summary>A port in Open vSwitch, regardless of its creator.</summary>
/// <param name="Fault">The error of its device; null if there is none.</param>
public sealed record PortOnBridge(string Name, Guid Uuid, PortVlans Vlans, ImmutableSortedDictionary<string, string> ExternalIds, string? Fault)
{
    /// <summary>Whether this is the port of a container's interface, according to the external_ids that ovs-cni and Fabric write.</summary>
    /// <param name="sandbox"><c>CNI_NETNS</c>.</param>
    public bool BelongsTo(string sandbox, InterfaceName ifName) => ExternalIds.GetValueOrDefault(OvsCniIds.Owner) == OvsCniIds.OwnerValue
        && ExternalIds.GetValueOrDefault(OvsCniIds.Interface) == ifName.Value && ExternalIds.GetValueOrDefault(OvsCniIds.Sandbox) == sandbox;
}

/// <summary>A mirror in Open vSwitch, with the names of its ports.</summary>
/// <param name="Output">The port that receives the mirrored packets; null if there is none.</param>
public sealed record MirrorOnBridge(string Name, ImmutableSortedSet<string> Sources, ImmutableSortedSet<string> Destinations, string? Output)
{
    public bool HasRoles(string port, PortMirrorRole role) => role.Name == Name && (!role.Ingress || Sources.Contains(port))
        && (!role.Egress || Destinations.Contains(port)) && (!role.Output || Output == port);
}

/// <summary>A change to a port's roles in mirrors.</summary>
/// <param name="IsConsumer">True if only the output role may change; false if only the source roles may change.</param>
/// <param name="Roles">The roles to add or keep.</param>
/// <param name="RemoveFrom">The names of the mirrors to remove the port from.</param>
public sealed record MirrorChange(string Bridge, string Port, bool IsConsumer, ImmutableArray<PortMirrorRole> Roles, ImmutableArray<string> RemoveFrom);

/// <summary>The desired state of a pod's port on a user-managed bridge.</summary>
/// <param name="Sandbox"><c>CNI_NETNS</c>.</param>
/// <param name="Record">The attachment as JSON, from which a node that lost its journal rebuilds it.</param>
public sealed record DesiredUserPort(InterfaceName Name, AttachmentId Attachment, string Sandbox, UserBridgePort Port, Func<string> Record)
{
    /// <summary>Whether policies isolate the interface, so that a filter bridge must lie between its device and its port.</summary>
    /// <remarks>Null while the policies are not known, as after the loss of the journal. A filter bridge then stays if there is one.</remarks>
    public bool? IsFiltered { get; init; } = false;
}

/// <summary>The problems found on a port.</summary>
/// <param name="Findings">One sentence for each problem.</param>
/// <param name="Fault">Why it could not be repaired; null if it was.</param>
/// <param name="WasCreated">Whether the port was missing and has been created.</param>
public sealed record UserPortRepair(AttachmentId Attachment, ImmutableArray<string> Findings, string? Fault, bool WasCreated = false);

/// <summary>An open port.</summary>
public sealed record UserPort(int OfPort, string InterfaceUuid);
