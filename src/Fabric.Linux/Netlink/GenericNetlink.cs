using System.Runtime.InteropServices;

namespace Fabric.Linux.Netlink;

/// <summary>Looks up generic netlink families (linux/genetlink.h). A lookup makes the kernel load the family's module.</summary>
public static class GenericNetlink
{
    internal const int Protocol = 16, HeaderLength = 4;

    private const ushort Controller = 0x10, FamilyId = 1, FamilyName = 2;
    private const byte GetFamily = 3;
    private const int NoSuchFamily = 2;

    /// <summary>Whether the kernel has a family such as <c>ovs_datapath</c>, built in or as a module.</summary>
    /// <exception cref="NetlinkException">The kernel rejects the request.</exception>
    public static bool HasFamily(string name)
    {
        using var socket = NetlinkSocket.Open(Protocol);
        try
        {
            FindFamily(socket, name);
            return true;
        }
        catch (NetlinkException e) when (e.Errno == NoSuchFamily)
        {
            return false;
        }
    }

    /// <returns>The type of the family's messages.</returns>
    internal static ushort FindFamily(NetlinkSocket socket, string name)
    {
        ushort id = 0;
        var batch = new NetlinkBatch();
        var writer = batch.Add(Controller, 0, $"find the netlink family {name}", (_, body) =>
        {
            var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
            while (attributes.Next())
                id = attributes.Type == FamilyId ? MemoryMarshal.Read<ushort>(attributes.Value) : id;
        });
        WriteHeader(writer, GetFamily);
        writer.Text(FamilyName, name);
        socket.Execute(batch);
        return id;
    }

    internal static void WriteHeader(NetlinkWriter writer, byte command) => writer.Put(new Header(command, Version: 1, Reserved: 0));

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Header(byte Command, byte Version, ushort Reserved);
}
