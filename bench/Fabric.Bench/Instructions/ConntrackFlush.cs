using System.ComponentModel;
using System.Runtime.InteropServices;
using Fabric.Lab;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Bench;

/// <summary>Deletes all conntrack entries of a namespace. The kernel does that in the calling thread, and lists nothing.</summary>
internal sealed partial class ConntrackFlush(LabNamespace at) : IDisposable
{
    private const int Netlink = 16, RawCloseOnExec = 0x80003, Netfilter = 12;

    private readonly SafeFileHandle _socket = ChildProcess.Inside(at.NetnsPath, () =>
        Open(Netlink, RawCloseOnExec, Netfilter) is var descriptor and >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw new Win32Exception());

    /// <summary>A <c>nlmsghdr</c> with IPCTNL_MSG_CT_DELETE and NLM_F_REQUEST, and an empty <c>nfgenmsg</c>.</summary>
    private static ReadOnlySpan<byte> Request => [20, 0, 0, 0, 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    public void Run()
    {
        if (Write(_socket, Request, Request.Length) < 0)
            throw new Win32Exception();
    }

    public void Dispose() => _socket.Dispose();

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static partial int Open(int domain, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(SafeFileHandle socket, ReadOnlySpan<byte> bytes, nint count);
}
