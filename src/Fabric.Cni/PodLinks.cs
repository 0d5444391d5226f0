using System.Runtime.InteropServices;
using System.Text;

namespace Fabric.Cni;

/// <summary>Finds and deletes links in a pod's network namespace (rtnetlink(7)), for a DEL without an agent.</summary>
internal sealed unsafe class PodLinks : IDisposable
{
    private const ushort NewLink = 16, DeleteLink = 17, GetLink = 18; // RTM_*
    private const ushort RequestFlag = 1, AcknowledgeFlag = 4; // NLM_F_*
    private const ushort NameAttribute = 3, AliasAttribute = 20; // IFLA_*

    /// <summary>Offsets in a message, which is a struct nlmsghdr followed by a struct nlmsgerr, or by a struct ifinfomsg and attributes.</summary>
    private const int TypeAt = 4, FlagsAt = 6, ErrorAt = 16, IndexAt = 20, AttributesAt = 32;

    private readonly int _socket;

    private PodLinks(int socket) => _socket = socket;

    /// <summary>Opens a socket in the namespace, and returns to the caller's own, in which delegated plugins must run.</summary>
    /// <param name="errno">Why the result is null. It is 0 if the descriptor is not a network namespace, as after the runtime has unmounted it.</param>
    public static PodLinks? Open(int netNs, out int errno)
    {
        int home;
        fixed (byte* path = "/proc/thread-self/ns/net"u8)
            home = Libc.Open(path, Libc.ReadOnly | Libc.CloseOnExec);
        if (home < 0 || Libc.SetNamespace(netNs, Libc.NetworkNamespace) < 0)
        {
            errno = Libc.Errno == Libc.EINVAL ? 0 : Libc.Errno;
            _ = Libc.Close(home);
            return null;
        }
        var socket = Libc.Socket(Libc.Netlink, Libc.Raw | Libc.CloseOnExec, 0);
        errno = socket < 0 ? Libc.Errno : 0;
        if (Libc.SetNamespace(home, Libc.NetworkNamespace) < 0)
            errno = Libc.Errno;
        _ = Libc.Close(home);
        return errno == 0 ? new PodLinks(socket) : null;
    }

    /// <summary>Returns the errno, or 0.</summary>
    /// <param name="index">0 if there is no link of that name.</param>
    public int Find(string name, out int index, out string alias)
    {
        (index, alias) = (0, "");
        var errno = Exchange(GetLink, RequestFlag, 0, name, out var reply);
        if (errno != 0)
            return errno == Libc.ENODEV ? 0 : errno;
        index = MemoryMarshal.Read<int>(reply[IndexAt..]);
        for (var rest = reply[AttributesAt..]; rest.Length >= 4;)
        {
            var length = Math.Clamp(MemoryMarshal.Read<ushort>(rest), 4, rest.Length);
            if (MemoryMarshal.Read<ushort>(rest[2..]) == AliasAttribute)
                alias = Encoding.UTF8.GetString(rest[4..length].TrimEnd((byte)0));
            rest = rest[Math.Min((length + 3) & ~3, rest.Length)..];
        }
        return 0;
    }

    /// <summary>Deletes a link, and with a veth its peer. Returns the errno, or 0 if the link is gone.</summary>
    public int Delete(int index) => Exchange(DeleteLink, RequestFlag | AcknowledgeFlag, index, "", out _) is var errno and not Libc.ENODEV ? errno : 0;

    public void Dispose() => _ = Libc.Close(_socket);

    /// <summary>The kernel handles a request during the write, so the read does not wait.</summary>
    private int Exchange(ushort type, ushort flags, int index, string name, out ReadOnlySpan<byte> reply)
    {
        reply = default;
        // An interface name is ASCII, and has at most 16 bytes with its NUL.
        Span<byte> request = new byte[AttributesAt + (name.Length == 0 ? 0 : 4 + 16)];
        MemoryMarshal.Write(request, request.Length);
        MemoryMarshal.Write(request[TypeAt..], type);
        MemoryMarshal.Write(request[FlagsAt..], flags);
        MemoryMarshal.Write(request[IndexAt..], index);
        if (name.Length > 0)
        {
            MemoryMarshal.Write(request[AttributesAt..], (ushort)(4 + 16));
            MemoryMarshal.Write(request[(AttributesAt + 2)..], NameAttribute);
            Encoding.UTF8.GetBytes(name, request[(AttributesAt + 4)..]);
        }
        if (Descriptors.WriteAll(_socket, request) is var errno and not 0)
            return errno;
        var buffer = new byte[32 * 1024];
        nint count;
        fixed (byte* start = buffer)
            count = Libc.Read(_socket, start, (nuint)buffer.Length);
        if (count < 0)
            return Libc.Errno;
        reply = buffer.AsSpan(0, (int)count);
        return MemoryMarshal.Read<ushort>(reply[TypeAt..]) == NewLink ? 0 : -MemoryMarshal.Read<int>(reply[ErrorAt..]);
    }
}
