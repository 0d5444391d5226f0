using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.CniServer;

/// <summary>
/// Detaches pods while the journal can't be written. Flows, port and interface are removed at once; address and ofport stay allocated, and the detachment is
/// journalled as soon as the disk is writable again.
/// </summary>
/// <remarks>Lives on the event loop. Pending detachments are lost when the agent stops; the runtime's next DEL or GC repeats them.</remarks>
public sealed class UnjournalledDetacher(
    NodeProjection projection, Reconciler reconciler, IKernel kernel, Sandboxes sandboxes, IEntityHost host, JournalHealth journal, TimeProvider time,
    ILogger<UnjournalledDetacher> log)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RemoveTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan CatchUpInterval = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<AttachmentId, CorrelationId> _pending = [];
    private readonly ChangeSignal _isWritable = new();

    /// <summary>Whether the journal is currently known to be unwritable.</summary>
    public bool IsJournalUnwritable => journal.Fault is not null;

    /// <summary>Whether the attachment was detached but that is not journalled yet.</summary>
    public bool IsPending(AttachmentId attachment) => _pending.ContainsKey(attachment);

    /// <summary>Whether the attachment has its interface, and the rebuild of a lost journal has yet to import it.</summary>
    public async Task<bool> AwaitsImportAsync(AttachmentId attachment, CancellationToken cancellationToken)
    {
        if (!journal.MayLackPods || projection.State.Ports.ContainsKey(attachment))
            return false;
        try
        {
            return (await kernel.ListHostLinksAsync(cancellationToken)).Any(link => link.Attachment == attachment);
        }
        catch (KernelException)
        {
            return true;
        }
    }

    /// <exception cref="KernelException">The interface could not be removed.</exception>
    /// <exception cref="SwitchException">Open vSwitch failed.</exception>
    /// <exception cref="OperationCanceledException">Open vSwitch did not answer in time.</exception>
    public async Task RemoveAsync(AttachmentId attachment, CorrelationId correlation, CancellationToken cancellationToken)
    {
        if (!projection.State.Ports.TryGetValue(attachment, out var port))
            return;
        _pending[attachment] = correlation;
        reconciler.DetachEarly(attachment, correlation);
        using var deadline = new CancellationTokenSource(reconciler.IsInSync ? RemoveTimeout : OvsOutageTimeout.MaxOutage, time);
        await reconciler.WhenRemovedAsync(attachment, deadline.Token);
        using var sandbox = sandboxes.Acquire(attachment, port.Request!.Sandbox);
        await kernel.DetachAsync(port.Request, sandbox, cancellationToken);
        reconciler.OnLinkRemoved(port.Request.HostInterface);
        log.LogWarning("{Attachment} was detached without the journal; its address stays allocated until the journal can be written", attachment);
    }

    /// <summary>Journals pending detachments as soon as the disk allows it, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Catch up at once: until then the journal says that the removed ports exist.
        journal.Recovered += _isWritable.Raise;
        while (true)
        {
            await _isWritable.NextAsync(CatchUpInterval, time, cancellationToken);
            await CatchUpAsync();
        }
    }

    private async Task CatchUpAsync()
    {
        foreach (var (attachment, correlation) in _pending.ToArray())
        {
            var result = await host.AskAsync(Port.Id(attachment),
                new Port.Command.Detach(attachment, "CNI DEL, carried out while the journal could not be written"),
                new AskContext(correlation, AskTimeout));
            if (result is not AskResult.Replied)
                return;
            _pending.Remove(attachment);
            reconciler.OnDetachJournalled(attachment);
        }
    }
}
