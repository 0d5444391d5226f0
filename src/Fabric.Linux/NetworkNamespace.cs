using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux;

/// <summary>An open handle to a network namespace, which keeps the namespace alive.</summary>
/// <remarks>
/// Thread-safe. All work inside a namespace happens on one dedicated thread, never on the caller's: if a pool thread stayed in a foreign namespace,
/// the next work on it would run there too.
/// </remarks>
public sealed class NetworkNamespace : IDisposable
{
    private static readonly Lazy<NetworkNamespace> LazyOwn = new(() => Open("/proc/self/ns/net"));

    private NetworkNamespace(SafeFileHandle handle, NetworkNamespaceId id, string name)
    {
        Handle = handle;
        Id = id;
        Name = name;
    }

    /// <summary>The namespace this process started in; never dispose it.</summary>
    public static NetworkNamespace Own => LazyOwn.Value;

    /// <summary>Which namespace this is.</summary>
    public NetworkNamespaceId Id { get; }

    /// <summary>The path or description it was opened by, for messages.</summary>
    public string Name { get; }

    /// <summary>Whether this is the namespace of the process itself: on a node, the host's own.</summary>
    public bool IsOwn => Id == Own.Id;

    internal SafeFileHandle Handle { get; }

    /// <summary>Opens the namespace a path names.</summary>
    /// <exception cref="SystemCallException">The path can't be opened, or is not a network namespace (EINVAL).
    /// </exception>
    public static NetworkNamespace Open(string path) => FromDescriptor(
        Libc.ToSafeHandle(
            Libc.Open(path, Libc.OpenReadOnly | Libc.OpenCloexec, 0), $"open network namespace {path}"), path);

    /// <summary>Opens the namespace a path names, if it is still the given one. The path can be unmounted afterwards (<see cref="LeaveMount"/>).</summary>
    /// <returns>Null if the path is missing or refers to something else, as a path from another mount namespace does.</returns>
    public static NetworkNamespace? TryOpen(string path, NetworkNamespaceId id)
    {
        ArgumentNullException.ThrowIfNull(path);
        // On a host /var/run is a link to /run. In a container one of the two may be missing.
        var alternatePath = path.StartsWith("/run/", StringComparison.Ordinal) ? "/var" + path
            : path.StartsWith("/var/run/", StringComparison.Ordinal) ? path["/var".Length..]
            : null;
        return TryOpenExactly(path, id) ?? (alternatePath is null ? null : TryOpenExactly(alternatePath, id));
    }

    private static NetworkNamespace? TryOpenExactly(string path, NetworkNamespaceId id)
    {
        if (!File.Exists(path))
            return null;
        try
        {
            var opened = Open(path);
            if (opened.Id == id)
                return opened.LeaveMount();
            opened.Dispose();
        }
        catch (SystemCallException)
        {
            // It vanished meanwhile, or the file is not a namespace.
        }
        return null;
    }

    /// <summary>Takes over a descriptor, such as one received over a socket; closes it on failure.</summary>
    /// <exception cref="SystemCallException">The descriptor is not that of a network namespace (EINVAL).</exception>
    public static NetworkNamespace FromDescriptor(SafeFileHandle descriptor, string name)
    {
        try
        {
            return new NetworkNamespace(descriptor, Identify(descriptor, name), name);
        }
        catch
        {
            descriptor.Dispose();
            throw;
        }
    }

    /// <summary>Reopens the namespace independently of its bind mount, and closes this handle.</summary>
    /// <remarks>
    /// A named namespace is a bind mount (ip-netns(8)), which can't be unmounted while a descriptor opened through it exists. The new handle holds only
    /// the namespace.
    /// </remarks>
    /// <exception cref="SystemCallException">The namespace can't be entered. This is closed nevertheless.</exception>
    public NetworkNamespace LeaveMount()
    {
        using (this)
        {
            var reopened = Run(() => Libc.ToSafeHandle(
                Libc.Open("/proc/thread-self/ns/net", Libc.OpenReadOnly | Libc.OpenCloexec, 0), $"open network namespace {Name} again"));
            return new NetworkNamespace(reopened, Id, Name);
        }
    }

    /// <summary>Runs <paramref name="work"/> inside this namespace and returns its result.</summary>
    /// <remarks>
    /// Blocks the caller until then; about 20 µs besides the work itself. Work of all callers runs one after the
    /// other on one thread, so it must be short. What is opened inside (a socket, a file of /proc/sys/net) stays
    /// bound to this namespace and may be used by any thread afterwards. An exception of the work is rethrown.
    /// </remarks>
    /// <exception cref="SystemCallException">The namespace can't be entered.</exception>
    public T Run<T>(Func<T> work)
    {
        T result = default!;
        NamespaceThread.Run(this, () => result = work());
        return result;
    }

    /// <inheritdoc cref="Run{T}(Func{T})"/>
    public void Run(Action work) => NamespaceThread.Run(this, work);

    /// <summary>Opens a route netlink socket that acts inside this namespace, from any thread.</summary>
    /// <exception cref="SystemCallException">The namespace can't be entered or the socket not opened.</exception>
    public NetlinkSocket OpenNetlinkSocket() => Run(() => NetlinkSocket.Open(NetlinkSocket.RouteFamily));

    /// <summary>Closes the descriptor; the namespace itself lives on while something else holds it.</summary>
    public void Dispose()
    {
        if (!LazyOwn.IsValueCreated || !ReferenceEquals(this, LazyOwn.Value))
            Handle.Dispose();
    }

    /// <summary>The path or description it was opened by.</summary>
    public override string ToString() => Name;

    private static unsafe NetworkNamespaceId Identify(SafeFileHandle descriptor, string name)
    {
        var operation = $"identify network namespace {name}";
        // On a descriptor that is not a namespace, the request is unknown: ENOTTY (ioctl_ns(2)).
        var type = Libc.Ioctl(descriptor, Libc.NsGetNsType, null);
        if (type != Libc.CloneNewNet)
            throw new SystemCallException(operation, Errno.Invalid, "it is not a network namespace");
        Libc.StatusBuffer status;
        if (Libc.Status(descriptor, "", Libc.AtEmptyPath, 0x100 /* STATX_INO */, &status) < 0)
            throw SystemCallException.FromLastError(operation);
        // The kernel's own encoding of a device number (new_encode_dev) as glibc's makedev writes it.
        ulong major = status.DeviceMajor, minor = status.DeviceMinor;
        var device = ((major & 0xfffff000) << 32) | ((major & 0xfff) << 8)
            | ((minor & 0xffffff00) << 12) | (minor & 0xff);
        return new NetworkNamespaceId(device, status.Inode);
    }
}

/// <summary>Identifies a network namespace while it lives (namespaces(7): device and inode of its nsfs file).</summary>
/// <remarks>A path may later refer to another namespace. This id is reused only after the namespace is destroyed.</remarks>
public readonly record struct NetworkNamespaceId(ulong Device, ulong Inode)
{
    /// <summary>The form <c>device:inode</c>.</summary>
    public override string ToString() => $"{Device}:{Inode}";
}
