using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>An open network namespace of a pod. While it is open the kernel keeps the namespace.</summary>
/// <remarks>
/// Reference-counted: the creator and each caller of <see cref="AddRef"/> dispose it once. So the CNI request that supplied the namespace can finish
/// while another request still uses it.
/// </remarks>
public abstract class Sandbox(SandboxRef reference) : IDisposable
{
    private int _references = 1;

    public SandboxRef Ref { get; } = reference;

    /// <summary>Adds a reference, which the caller must dispose. Call it only while another reference is held.</summary>
    public Sandbox AddRef()
    {
        Interlocked.Increment(ref _references);
        return this;
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _references) == 0)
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
    /// <returns>Null if the path is gone or refers to another namespace.</returns>
    public static NetworkNamespace? Find(SandboxRef sandbox) => NetworkNamespace.TryOpen(sandbox.Path, new NetworkNamespaceId(sandbox.Device, sandbox.Inode));

    protected override void Close() => Namespace.Dispose();
}
