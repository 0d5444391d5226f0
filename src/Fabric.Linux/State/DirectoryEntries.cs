using System.Runtime.InteropServices;
using Fabric.Linux.Interop;

namespace Fabric.Linux.State;

/// <summary>Flushes directory entries to disk.</summary>
public static class DirectoryEntries
{
    /// <summary>Makes sure that new, renamed and deleted names in a directory survive a power cut (fsync(2)).</summary>
    /// <remarks>Syncing a file writes its content, not its name.</remarks>
    /// <exception cref="SystemCallException">There is no such directory, or its disk failed.</exception>
    public static void Sync(string directory)
    {
        var operation = $"sync directory {directory}";
        using var entries = Libc.ToSafeHandle(Libc.Open(directory, Libc.OpenReadOnly | Libc.OpenCloexec, 0), operation);
        // EINVAL: the file system can't sync a directory, like some in userspace.
        if (Libc.Sync(entries) < 0 && Marshal.GetLastPInvokeError() != Errno.Invalid)
            throw SystemCallException.FromLastError(operation);
    }
}
