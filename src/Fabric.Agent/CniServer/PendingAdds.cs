using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Lets one ADD run at a time for each attachment, since IPAM plugins refuse to allocate twice.</summary>
/// <remarks>Lives on the event loop, in memory only: a restarted agent finds no plugin of its own running.</remarks>
public sealed class PendingAdds
{
    private readonly SortedDictionary<AttachmentId, Turn> _turns = [];

    public bool IsUnderWay(AttachmentId attachment) => _turns.ContainsKey(attachment);

    /// <summary>Waits until no other ADD of the attachment is in progress, then blocks other ADDs until the result is disposed.</summary>
    public async Task<Turn> TakeAsync(AttachmentId attachment, CancellationToken cancellationToken)
    {
        while (_turns.TryGetValue(attachment, out var other))
            await other.Ended.WaitAsync(cancellationToken);
        return _turns[attachment] = new Turn(() => _turns.Remove(attachment));
    }

    /// <summary>Called when a DEL arrives. Addresses that the plugin assigns after that are released.</summary>
    public void Detach(AttachmentId attachment)
    {
        if (_turns.TryGetValue(attachment, out var turn))
            turn.IsDetached = true;
    }

    /// <summary>One ADD's lock on its attachment, held from before its IPAM plugin runs until the reply.</summary>
    public sealed class Turn(Action end) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new();

        public Task Ended => _ended.Task;

        /// <summary>Whether a DEL arrived in the meantime.</summary>
        public bool IsDetached { get; set; }

        public void Dispose()
        {
            end();
            _ended.TrySetResult();
        }
    }
}
