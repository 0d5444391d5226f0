using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility;

/// <summary>Maps the VLAN settings of a pod's port on a user-managed bridge to OVSDB columns.</summary>
public static class UserPortVlans
{
    /// <summary>The VLAN columns of its Port.</summary>
    public static PortVlans Of(UserBridgePort port)
    {
        var vlans = OvsdbValue.Set(port.Trunks.Select(vlan => OvsdbAtom.Integer(vlan)));
        return port.VlanMode == "dot1q-tunnel"
            ? new PortVlans(port.VlanMode, port.Tag, OvsdbValue.EmptySet, vlans)
            : new PortVlans(port.VlanMode, port.Tag, vlans, OvsdbValue.EmptySet);
    }

    /// <summary>The columns that have a value, as in <c>vlan_mode=access tag=100</c>.</summary>
    public static string Format(PortVlans vlans) =>
        string.Join(' ', vlans.ToRow().Where(c => c.Value.Count > 0).OrderBy(c => c.Key != "vlan_mode").Select(c => $"{c.Key}={c.Value}"));
}
