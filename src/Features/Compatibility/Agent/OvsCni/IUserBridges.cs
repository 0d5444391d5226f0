using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>What the node needs of bridges that are not Fabric's: the ports of its own pods there, and nothing else.</summary>
/// <remarks>
/// Used from the event loop; calls complete on it. Every call may be repeated. Failures are <see cref="SwitchException"/>. In every call
/// <c>database</c> is OVSDB's endpoint; empty: the agent's own Open vSwitch. Each database is connected to when it is first named.
/// </remarks>
public interface IUserBridges
{
    /// <summary>Called on the loop when somebody may have changed a port that <see cref="KeepAsync"/> was given, or its bridge.</summary>
    Action? Changed { get; set; }

    /// <summary>The databases that are connected to.</summary>
    ImmutableArray<string> Databases { get; }

    /// <summary>All bridges by name.</summary>
    Task<ImmutableSortedDictionary<string, UserBridge>> ReadAsync(string database, CancellationToken cancellationToken);

    /// <summary>Makes missing ports, and brings changed ones back to the wanted form. Returns when it is committed.</summary>
    /// <param name="ports">
    /// Called when earlier changes to the database are done. Otherwise a port that is removed meanwhile would come back.
    /// </param>
    /// <returns>What was wrong, for each port that was not in that form.</returns>
    Task<ImmutableArray<UserPortRepair>> KeepAsync(
        string database, Func<ImmutableArray<WantedUserPort>> ports, CancellationToken cancellationToken);

    /// <summary>Which of these devices the node does not have any more. A port without its device can't be repaired.</summary>
    Task<ImmutableSortedSet<InterfaceName>> FindGoneAsync(ImmutableArray<InterfaceName> devices, CancellationToken cancellationToken);

    /// <summary>Completes when Open vSwitch has opened the port's device.</summary>
    /// <param name="needsLink">Whether to wait until its link is up too.</param>
    /// <exception cref="SwitchException">Open vSwitch could not open the device.</exception>
    Task<UserPort> WhenUpAsync(string database, InterfaceName name, bool needsLink, CancellationToken cancellationToken);

    /// <summary>Changes a port's parts in mirrors of its bridge, as one of ovs-cni's mirror plugins. A missing port is skipped.</summary>
    /// <remarks>
    /// Like ovs-cni, it also removes the bridge's empty mirrors with ovs-cni's mark. It waits a moment before, because ovs-cni may be about to fill them.
    /// </remarks>
    Task MirrorAsync(string database, MirrorChange change, CancellationToken cancellationToken);

    /// <summary>Removes this node's ports for which <paramref name="isWanted"/> is false; others' ports stay.</summary>
    Task RemoveAsync(string database, Predicate<AttachmentId> isWanted, CancellationToken cancellationToken);

    /// <summary>Removes the port that ovs-cni made for a container's interface.</summary>
    /// <param name="sandbox">
    /// <c>CNI_NETNS</c> as ovs-cni was given it. Empty: nobody knows it any more, and any port of an interface of that name will do whose device is gone.
    /// </param>
    /// <param name="representor">The port's device if the interface is a virtual function, because such a device stays; else null.</param>
    /// <returns>The port's name; null if there was none.</returns>
    Task<string?> RemoveForeignAsync(
        string database, string sandbox, InterfaceName ifName, InterfaceName? representor, CancellationToken cancellationToken);

    /// <summary>Removes the ports of ovs-cni whose device Open vSwitch could not open, as each ADD of ovs-cni does.</summary>
    Task RemoveBrokenForeignAsync(string database, CancellationToken cancellationToken);

    /// <summary>What was kept with this node's ports (<see cref="WantedUserPort.Record"/>).</summary>
    Task<ImmutableArray<string>> ReadPortRecordsAsync(string database, CancellationToken cancellationToken);
}

/// <summary>A bridge that is not Fabric's.</summary>
/// <param name="IsUserspace">Whether its datapath is <c>netdev</c>.</param>
/// <param name="Devices">The names of its ports' interfaces.</param>
public sealed record UserBridge(string Name, bool IsUserspace, ImmutableSortedSet<string> Devices)
{
    public ImmutableArray<PortOnBridge> Ports { get; init; } = [];

    public ImmutableArray<MirrorOnBridge> Mirrors { get; init; } = [];
}

/// <summary>A port as Open vSwitch has it, whoever has made it.</summary>
/// <param name="Fault">What is wrong with its device; null if nothing is.</param>
public sealed record PortOnBridge(string Name, Guid Uuid, PortVlans Vlans, ImmutableSortedDictionary<string, string> ExternalIds, string? Fault)
{
    /// <summary>Whether it is the port of a container's interface, by the marks that ovs-cni and Fabric write.</summary>
    /// <param name="sandbox"><c>CNI_NETNS</c>.</param>
    public bool IsOf(string sandbox, InterfaceName ifName) => ExternalIds.GetValueOrDefault(OvsCniIds.Owner) == OvsCniIds.OwnerValue
        && ExternalIds.GetValueOrDefault(OvsCniIds.Interface) == ifName.Value && ExternalIds.GetValueOrDefault(OvsCniIds.Sandbox) == sandbox;
}

/// <summary>A mirror as Open vSwitch has it, with the names of its ports.</summary>
/// <param name="Output">The port that gets the copies; null for none.</param>
public sealed record MirrorOnBridge(string Name, ImmutableSortedSet<string> Sources, ImmutableSortedSet<string> Destinations, string? Output)
{
    public bool Has(string port, MirrorUse use) => use.Name == Name && (!use.Ingress || Sources.Contains(port))
        && (!use.Egress || Destinations.Contains(port)) && (!use.Output || Output == port);
}

/// <summary>What becomes of a port's parts in mirrors.</summary>
/// <param name="IsConsumer">Whether only the part of getting copies may change; else only those of being copied.</param>
/// <param name="Uses">The parts that it gets, and keeps if it has them.</param>
/// <param name="Left">The names of the mirrors that it leaves.</param>
public sealed record MirrorChange(string Bridge, string Port, bool IsConsumer, ImmutableArray<MirrorUse> Uses, ImmutableArray<string> Left);

/// <summary>The wanted port of a pod on a bridge that is not Fabric's.</summary>
/// <param name="Sandbox"><c>CNI_NETNS</c>.</param>
/// <param name="Record">The attachment as JSON, from which a node that lost its journal rebuilds it.</param>
public sealed record WantedUserPort(InterfaceName Name, AttachmentId Attachment, string Sandbox, UserBridgePort Port, Func<string> Record);

/// <summary>What was wrong with a port.</summary>
/// <param name="Findings">A sentence each.</param>
/// <param name="Fault">Why it could not be repaired; null if it was.</param>
/// <param name="IsMade">Whether there was no port, and one was made.</param>
public sealed record UserPortRepair(AttachmentId Attachment, ImmutableArray<string> Findings, string? Fault, bool IsMade = false);

/// <summary>An open port.</summary>
public sealed record UserPort(int OfPort, string InterfaceUuid);
