using System.Runtime.InteropServices;
using System.Text;
using Fabric.Linux.Interop;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux.State;

/// <summary>An exclusive lock on a directory (flock(2)).</summary>
/// <remarks>The kernel releases it when the process ends, however it ends; the file stays and means nothing by itself.
/// Not effective on network file systems that do not pass locks on.</remarks>
public sealed class FileLock : IDisposable
{
    private const string FileName = "lock";
    private const int ReadOnlyFileSystem = 30; // EROFS
    private readonly SafeFileHandle _file;

    private FileLock(SafeFileHandle file) => _file = file;

    /// <summary>Takes the lock of a directory at once or fails; never waits.</summary>
    /// <remarks>Once the file <c>lock</c> exists, this works on a full or read-only disk.</remarks>
    /// <exception cref="SystemCallException">Another process holds it (EAGAIN, naming its pid), or the file
    /// <c>lock</c> can't be opened.</exception>
    public static FileLock Acquire(string directory)
    {
        var path = Path.Combine(directory, FileName);
        var operation = $"lock {path}";
        var descriptor = Libc.Open(path, Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenCloexec, 0x180 /* 0600 */);
        if (descriptor < 0 && Marshal.GetLastPInvokeError() == ReadOnlyFileSystem)
            descriptor = Libc.Open(path, Libc.OpenReadOnly | Libc.OpenCloexec, 0);
        var file = Libc.ToSafeHandle(descriptor, operation);
        try
        {
            if (Libc.Lock(file, Libc.LockExclusive | Libc.LockNonBlocking) < 0)
            {
                var errno = Marshal.GetLastPInvokeError();
                throw new SystemCallException(
                    operation, errno, errno == Errno.Again ? $"held by process {OwnerOf(file)}" : null);
            }
            WriteOwner(file);
            return new FileLock(file);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _file.Dispose();

    /// <summary>Records the owner's pid for other processes' error messages. It overwrites in place, so that it works on a full disk.</summary>
    private static void WriteOwner(SafeFileHandle file)
    {
        try
        {
            var owner = Encoding.ASCII.GetBytes($"{Environment.ProcessId}\n");
            RandomAccess.Write(file, owner, 0);
            RandomAccess.SetLength(file, owner.Length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The lock is valid without the pid.
        }
    }

    private static string OwnerOf(SafeFileHandle file)
    {
        Span<byte> buffer = stackalloc byte[32];
        var text = Encoding.ASCII.GetString(buffer[..RandomAccess.Read(file, buffer, 0)]).Trim();
        // The owner writes its pid just after it gets the lock. Until then the file may be empty.
        return text.Length > 0 ? text : "unknown";
    }
}
