using System.Runtime.InteropServices;
using System.Text;
using Fabric.Linux.Interop;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux;

/// <summary>Reads and writes kernel settings as /proc/sys has them (proc(5)).</summary>
/// <remarks>
/// Names are written with slashes, <c>net/ipv4/conf/eth0/rp_filter</c>, because a link's name may contain a dot. A
/// setting under <c>net/</c> belongs to the calling thread's network namespace at the time the file is opened: call
/// inside <see cref="NetworkNamespace.Run{T}"/> for another one. That is so wherever the directory is mounted. Stateless and
/// thread-safe.
/// </remarks>
/// <param name="directory">/proc/sys, or another mount of it.</param>
public sealed class Sysctl(string directory)
{
    /// <summary>The settings in /proc/sys itself, which may be read-only in a container.</summary>
    public static Sysctl Proc { get; } = new("/proc/sys");

    /// <summary>Whether the setting exists. Those of IPv6 do not if it is compiled out.</summary>
    public bool Exists(string name) => File.Exists(PathOf(name));

    /// <summary>Returns the value without its line end.</summary>
    /// <exception cref="SystemCallException">It does not exist (ENOENT) or may not be read.</exception>
    public string Read(string name) => ReadPath(name, PathOf(name));

    /// <summary>Writes the value if it differs, and says what was there before.</summary>
    /// <exception cref="SystemCallException">It does not exist, is read-only, or refuses the value (EINVAL).
    /// </exception>
    public SysctlChange Set(string name, string value)
    {
        var path = PathOf(name);
        var before = ReadPath(name, path);
        if (before != value)
            WritePath(name, path, value);
        return new SysctlChange(name, before, value);
    }

    /// <summary>Checks that the setting can be written, without changing it.</summary>
    /// <exception cref="SystemCallException">It does not exist (ENOENT), or the directory is read-only (EROFS).</exception>
    public void DemandWritable(string name) => OpenToWrite(PathOf(name), $"write sysctl {name}").Dispose();

    /// <summary>The subdirectories of a settings directory, such as those of all interfaces in <c>net/ipv4/conf</c>.</summary>
    public IEnumerable<string> List(string name) => Directory.GetDirectories(PathOf(name)).Select(d => Path.GetFileName(d));

    private string PathOf(string name)
    {
        if (name.StartsWith('/') || name.Split('/').Any(part => part is "" or "." or ".."))
            throw new ArgumentException($"{name} is not a sysctl name with slashes", nameof(name));
        return $"{directory}/{name}";
    }

    private static unsafe string ReadPath(string name, string path)
    {
        var operation = $"read sysctl {name}";
        using var file = Libc.ToSafeHandle(Libc.Open(path, Libc.OpenReadOnly | Libc.OpenCloexec, 0), operation);
        var buffer = stackalloc byte[4096];
        var length = Libc.Read(file, buffer, 4096);
        return length >= 0
            ? Encoding.UTF8.GetString(buffer, (int)length).TrimEnd('\n')
            : throw SystemCallException.FromLastError(operation);
    }

    private static SafeFileHandle OpenToWrite(string path, string operation) =>
        Libc.ToSafeHandle(Libc.Open(path, Libc.OpenWriteOnly | Libc.OpenCloexec, 0), operation);

    private static unsafe void WritePath(string name, string path, string value)
    {
        var operation = $"set sysctl {name} to {value}";
        using var file = OpenToWrite(path, operation);
        var bytes = Encoding.UTF8.GetBytes(value + "\n");
        // One write: the kernel parses each write on its own.
        fixed (byte* data = bytes)
        {
            var written = Libc.Write(file, data, (nuint)bytes.Length);
            if (written != bytes.Length)
                throw new SystemCallException(operation, written < 0 ? Marshal.GetLastPInvokeError() : Errno.Invalid);
        }
    }
}

/// <summary>What setting a sysctl did.</summary>
/// <param name="Name">The name, with slashes.</param>
/// <param name="Before">The value that was there.</param>
/// <param name="After">The value that is there now.</param>
public sealed record SysctlChange(string Name, string Before, string After)
{
    /// <summary>Whether the value had to be changed.</summary>
    public bool IsChange => Before != After;
}
