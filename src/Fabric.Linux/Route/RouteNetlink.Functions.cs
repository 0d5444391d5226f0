using System.Net.NetworkInformation;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

public sealed partial class RouteNetlink
{
    /// <summary>Reads an SR-IOV virtual function's MAC from its physical function; null if the driver does not report it.</summary>
    /// <param name="physicalIndex">The index of the physical function's link.</param>
    /// <param name="function">The virtual function's number, from 0.</param>
    public PhysicalAddress? FindFunctionMac(int physicalIndex, int function)
    {
        PhysicalAddress? mac = null;
        var batch = new NetlinkBatch();
        VirtualFunctionMessage.WriteGet(
            batch.Add(LinkMessage.Get, 0, $"get the virtual functions of link {physicalIndex}",
                (_, body) => mac = VirtualFunctionMessage.ParseMac(body, function)), physicalIndex);
        _socket.Execute(batch);
        return mac;
    }

    /// <summary>Sets a virtual function's MAC through its physical function. This works even while a pod or a userspace driver uses the VF.</summary>
    /// <param name="physicalIndex">The index of the physical function's link.</param>
    /// <param name="function">The virtual function's number, from 0.</param>
    /// <param name="mac">A unicast address.</param>
    /// <returns>False if the driver can't do it.</returns>
    public bool SetFunctionMac(int physicalIndex, int function, PhysicalAddress mac)
    {
        try
        {
            Request(LinkMessage.Set, 0, $"set the MAC of virtual function {function} of link {physicalIndex}",
                writer => VirtualFunctionMessage.WriteMac(writer, physicalIndex, function, mac));
            return true;
        }
        catch (NetlinkException exception) when (exception.Errno == Interop.Errno.NotSupported)
        {
            return false;
        }
    }
}
