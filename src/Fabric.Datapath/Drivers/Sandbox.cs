using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>An open network namespace of a pod. While it is open the kernel keeps the namespace.</summary>
/// <remarks>
/// Whoever made it or called <see cref="Share"/> disposes it once, and the last one closes it. So a request that brought the namespace can be
/// answered while another request still works in it.
/// </remarks>
public abstract class Sandbox(SandboxRef reference) : IDisposable
{
    private int _holders = 1;

    public SandboxRef Ref { get; } = reference;

    /// <summary>Adds a holder, which must dispose it too. Call it only while the namespace is certainly open.</summary>
    public Sandbox Share()
    {
        Interlocked.Increment(ref _holders);
        return this;
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
            Close();
    }

    protected abstract void Close();
}

/// <summary>A pod's network namespace, held open by its descriptor.</summary>
public sealed class LinuxSandbox(NetworkNamespace ns, string path)
    : Sandbox(new SandboxRef(path, ns.Id.Device, ns.Id.Inode))
{
    public NetworkNamespace Namespace { get; } = ns;

    /// <summary>Opens a pod's namespace by the path that the runtime gave, for the caller to dispose.</summary>
    /// <returns>Null if the path leads nowhere, or to another namespace.</returns>
    public static NetworkNamespace? Find(SandboxRef sandbox) => NetworkNamespace.TryOpen(sandbox.Path, new NetworkNamespaceId(sandbox.Device, sandbox.Inode));

    protected override void Close() => Namespace.Dispose();
}
