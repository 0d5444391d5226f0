using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>VLAN interfaces that the agent creates on an interface with the node's own address, so that the address need not move to a bridge.</summary>
/// <remarks>The kernel delivers tagged frames to the VLAN interface, and handles all other frames as before.</remarks>
public static class VlanInterfaces
{
    /// <summary>The link group of these interfaces. It is set at creation, so that a crash can't leave an unmarked interface.</summary>
    public const uint Group = 0xFAB8;

    /// <returns>The error; null on success.</returns>
    public static string? Create(InterfaceName name, InterfaceName parent, ushort vlan)
    {
        using var netlink = RouteNetlink.Open();
        try
        {
            if (netlink.FindLink(parent.Value) is not { } link)
                return $"there is no interface {parent}";
            netlink.CreateVlan(name.Value, link.Index, vlan, Group);
            // The node is not a host on that VLAN, so it needs no link-local address there.
            netlink.ChangeLink(netlink.FindLink(name.Value)!.Index, new LinkChange { WithoutLinkLocal = true });
            return null;
        }
        catch (NetlinkException e)
        {
            return e.Message;
        }
    }

    public static IEnumerable<InterfaceName> List()
    {
        using var netlink = RouteNetlink.Open();
        return [.. netlink.ListLinks().Where(l => l.Group == Group).Select(l => new InterfaceName(l.Name))];
    }

    /// <summary>Deletes the interface if the agent created it.</summary>
    /// <exception cref="NetlinkException">The kernel refuses.</exception>
    public static void Delete(InterfaceName name)
    {
        using var netlink = RouteNetlink.Open();
        if (netlink.FindLink(name.Value) is { Group: Group } link)
            netlink.DeleteLink(link.Index);
    }
}
