using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>A CNI configuration of ovs-cni's type <c>ovs</c>: a port on a user-managed bridge (docs/reference/compatibility.md).</summary>
/// <param name="Bridge">Empty for the bridge that has the uplink of <paramref name="DeviceId"/>.</param>
/// <param name="Database">The OVSDB endpoint from <c>socket_file</c>; empty: the agent's own Open vSwitch.</param>
/// <param name="VlanMode">As in ovs-vswitchd.conf.db(5), table Port.</param>
/// <param name="Trunks">In order, without duplicates; empty: all VLANs.</param>
/// <param name="DeviceId">The PCI address of the virtual function that becomes the pod's interface; empty to create a veth pair.</param>
/// <param name="IsVdpa">Whether the device plugin offers a vDPA device of that function, and not the function itself.</param>
/// <param name="LogicalPort">The OVN port; null without one.</param>
/// <param name="PodUid">Empty if the runtime does not provide it.</param>
/// <param name="LinkUpTimeoutMs">How long the port's link may take to come up.</param>
public sealed record OvsNetwork(
    string Bridge,
    string Database,
    string VlanMode,
    int? Tag,
    ImmutableArray<int> Trunks,
    int? OfPortRequest,
    string InterfaceType,
    string DeviceId,
    bool IsVdpa,
    string? LogicalPort,
    string PodUid,
    int LinkUpTimeoutMs)
{
    /// <summary>The requested port.</summary>
    /// <param name="bridge">The port's bridge, which is needed even if <see cref="Bridge"/> is empty.</param>
    /// <param name="isUserspace">Whether the bridge has the datapath <c>netdev</c>.</param>
    /// <param name="function">As <see cref="UserBridgePort.Function"/>.</param>
    public UserBridgePort ToPort(string bridge, bool isUserspace, VirtualFunction? function = null) => new(
        Database, bridge, isUserspace, VlanMode, Tag, Trunks, OfPortRequest, InterfaceType, LogicalPort, PodUid, LinkUpTimeoutMs, Function: function);
}
