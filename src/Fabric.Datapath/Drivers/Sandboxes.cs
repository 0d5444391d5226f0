using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>The network namespaces supplied by CNI requests in progress, by attachment.</summary>
/// <remarks>
/// The descriptors do not survive a restart of the agent. Unfinished attachments are then rolled back, and the runtime's retry supplies the namespace
/// again. Lives on the event loop.
/// </remarks>
public sealed class Sandboxes
{
    private readonly SortedDictionary<AttachmentId, List<Sandbox>> _open = [];

    /// <summary>Makes a sandbox available to <see cref="Acquire"/> until the result is disposed. The caller keeps ownership.</summary>
    public IDisposable Register(AttachmentId attachment, Sandbox sandbox)
    {
        if (!_open.TryGetValue(attachment, out var list))
            _open[attachment] = list = [];
        list.Add(sandbox);
        return new Registration(() =>
        {
            list.Remove(sandbox);
            if (list.Count == 0 && _open.TryGetValue(attachment, out var current) && ReferenceEquals(current, list))
                _open.Remove(attachment);
        });
    }

    /// <summary>A new reference to the namespace, for the caller to dispose; null if no request in progress has supplied it.</summary>
    public Sandbox? Acquire(AttachmentId attachment, SandboxRef reference) =>
        _open.TryGetValue(attachment, out var list) ? list.Find(s => s.Ref.IsSameNamespace(reference))?.AddRef() : null;

    private sealed class Registration(Action unregister) : IDisposable
    {
        public void Dispose() => unregister();
    }
}
