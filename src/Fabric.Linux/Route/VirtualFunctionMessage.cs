using System.Net.NetworkInformation;
using System.Runtime.InteropServices;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>The wire format of a physical function's list of SR-IOV virtual functions (IFLA_VFINFO_LIST, linux/if_link.h).</summary>
internal static class VirtualFunctionMessage
{
    private const ushort ExtMask = 29, FunctionList = 22, Function = 1, Mac = 1;
    private const uint WithFunctions = 1; // RTEXT_FILTER_VF

    // struct ifla_vf_mac: the function's number, and 32 bytes for the address.
    private const int MacLength = 36, AddressOffset = 4, AddressLength = 6;

    public static void WriteGet(NetlinkWriter writer, int physicalIndex)
    {
        LinkMessage.WriteHeader(writer, physicalIndex);
        writer.U32(ExtMask, WithFunctions);
    }

    public static void WriteMac(NetlinkWriter writer, int physicalIndex, int function, PhysicalAddress mac)
    {
        Span<byte> value = stackalloc byte[MacLength];
        value.Clear();
        MemoryMarshal.Write(value, function);
        mac.GetAddressBytes().CopyTo(value[AddressOffset..]);
        LinkMessage.WriteHeader(writer, physicalIndex);
        var list = writer.BeginNest(FunctionList);
        var entry = writer.BeginNest(Function);
        writer.Attribute(Mac, value);
        writer.EndNest(entry);
        writer.EndNest(list);
    }

    /// <summary>The function's MAC in an RTM_NEWLINK of its physical function; null if the driver does not report it.</summary>
    public static PhysicalAddress? ParseMac(ReadOnlySpan<byte> body, int function)
    {
        var attributes = NetlinkAttributes.AfterHeader(body, LinkMessage.HeaderLength);
        while (attributes.Next())
        {
            var functions = attributes.Type == FunctionList ? attributes.Nested() : default;
            while (functions.Next())
            {
                var fields = functions.Nested();
                while (fields.Next())
                {
                    if (fields.Type == Mac && fields.Value.Length >= AddressOffset + AddressLength && fields.U32() == function)
                        return new PhysicalAddress(fields.Value.Slice(AddressOffset, AddressLength).ToArray());
                }
            }
        }
        return null;
    }
}
