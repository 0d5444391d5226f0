using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>VLAN interfaces that the agent makes on an interface with the node's own address, which thus stays where it is.</summary>
/// <remarks>The kernel gives frames with the tag to the VLAN interface, and all others to whoever had them before.</remarks>
public static class VlanInterfaces
{
    /// <summary>The group of all that are made here. A link has it from the start, so that a crash leaves none without a mark.</summary>
    public const uint Group = 0xFAB8;

    /// <returns>Why the kernel makes none; null if it is there.</returns>
    public static string? Make(InterfaceName name, InterfaceName lower, ushort vlan)
    {
        using var netlink = RouteNetlink.Open();
        try
        {
            if (netlink.FindLink(lower.Value) is not { } link)
                return $"there is no interface {lower}";
            netlink.CreateVlan(name.Value, link.Index, vlan, Group);
            // The node is no machine of that LAN.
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

    /// <summary>Deletes the interface if it was made here.</summary>
    /// <exception cref="NetlinkException">The kernel refuses.</exception>
    public static void Delete(InterfaceName name)
    {
        using var netlink = RouteNetlink.Open();
        if (netlink.FindLink(name.Value) is { Group: Group } link)
            netlink.DeleteLink(link.Index);
    }
}
