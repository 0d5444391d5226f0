using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Lets one ADD run at a time for each attachment, since IPAM plugins refuse to allocate twice.</summary>
/// <remarks>Lives on the event loop. The locks are not persisted, because a restarted agent has no IPAM call in progress.</remarks>
public sealed class PendingAdds
{
    private readonly SortedDictionary<AttachmentId, AddLock> _locks = [];

    public bool IsInProgress(AttachmentId attachment) => _locks.ContainsKey(attachment);

    /// <summary>Waits until no other ADD of the attachment is in progress, then blocks other ADDs until the result is disposed.</summary>
    public async Task<AddLock> LockAsync(AttachmentId attachment, CancellationToken cancellationToken)
    {
        while (_locks.TryGetValue(attachment, out var other))
            await other.Released.WaitAsync(cancellationToken);
        return _locks[attachment] = new AddLock(() => _locks.Remove(attachment));
    }

    /// <summary>Called when a DEL arrives. Addresses that the plugin assigns after that are released.</summary>
    public void MarkDetached(AttachmentId attachment)
    {
        if (_locks.TryGetValue(attachment, out var addLock))
            addLock.IsDetached = true;
    }

    /// <summary>One ADD's lock on its attachment, held from before its IPAM plugin runs until the reply.</summary>
    public sealed class AddLock(Action release) : IDisposable
    {
        private readonly TaskCompletionSource _released = new();

        public Task Released => _released.Task;

        /// <summary>Whether a DEL arrived in the meantime.</summary>
        public bool IsDetached { get; set; }

        public void Dispose()
        {
            release();
            _released.TrySetResult();
        }
    }
}
