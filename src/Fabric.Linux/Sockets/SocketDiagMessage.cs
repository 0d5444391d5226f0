using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Sockets;

/// <summary>Reads and writes the messages of linux/inet_diag.h.</summary>
internal static class SocketDiagMessage
{
    /// <summary>TCPDIAG_GETSOCK. Unlike its successor it lists both IP families at once, and each list walks the whole machine's socket table.</summary>
    public const ushort GetTcp = 18;

    private const int HeaderLength = 72;
    private const ushort InfoAttribute = 2;

    public static void WriteList(NetlinkWriter writer) =>
        writer.Put(new Request { Family = Libc.AfInet, Extensions = 1 << (InfoAttribute - 1), States = uint.MaxValue });

    public static void WriteFind(NetlinkWriter writer, IPEndPoint local, IPEndPoint remote) => writer.Put(new Request
    {
        Family = (byte)(local.AddressFamily == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet),
        LocalPort = (ushort)IPAddress.HostToNetworkOrder((short)local.Port),
        RemotePort = (ushort)IPAddress.HostToNetworkOrder((short)remote.Port),
        Local = BytesOf(local.Address),
        Remote = BytesOf(remote.Address),
        Cookie = ulong.MaxValue,
        States = uint.MaxValue,
    });

    /// <summary>Reads <c>struct inet_diag_msg</c> and its attributes; null if it is too short.</summary>
    public static TcpSocket? Read(ReadOnlySpan<byte> body)
    {
        if (body.Length < HeaderLength)
            return null;
        var addressLength = body[0] == Libc.AfInet6 ? 16 : 4;
        var info = default(TcpInfo);
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
            info = attributes.Type == InfoAttribute ? TcpInfo.Read(attributes.Value) : info;
        return new TcpSocket(EndOf(body.Slice(8, addressLength), body[4..]), EndOf(body.Slice(24, addressLength), body[6..]), (TcpState)body[1],
            Cookie: MemoryMarshal.Read<ulong>(body[44..]), ReceiveQueue: MemoryMarshal.Read<uint>(body[56..]), SendQueue: MemoryMarshal.Read<uint>(body[60..]),
            info);
    }

    private static IPEndPoint EndOf(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> port)
    {
        var address = new IPAddress(bytes);
        return new IPEndPoint(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, BinaryPrimitives.ReadUInt16BigEndian(port));
    }

    private static UInt128 BytesOf(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out _);
        return MemoryMarshal.Read<UInt128>(bytes);
    }

    /// <summary><c>struct inet_diag_req</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Pack = 1, Size = 60)]
    private struct Request
    {
        [FieldOffset(0)] public byte Family;
        [FieldOffset(3)] public byte Extensions;
        [FieldOffset(4)] public ushort LocalPort;
        [FieldOffset(6)] public ushort RemotePort;
        [FieldOffset(8)] public UInt128 Local;
        [FieldOffset(24)] public UInt128 Remote;
        [FieldOffset(44)] public ulong Cookie;
        [FieldOffset(52)] public uint States;
    }
}
