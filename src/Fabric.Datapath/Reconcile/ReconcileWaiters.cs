using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Tracks the callers that wait for an attachment to forward, for its removal, or for an audit (a check of the bridge's flows for drift).</summary>
internal sealed class ReconcileWaiters(NodeProjection projection, ISwitch ovs, Reconciler reconciler)
{
    private enum Until
    {
        Forwarding,
        NoFlows,
        Gone,
    }

    private sealed record Waiter(AttachmentId Attachment, Until Until, TaskCompletionSource<SwitchPort?> Completion);

    private readonly List<Waiter> _waiters = [];
    private readonly List<TaskCompletionSource> _pendingAudits = [];
    private readonly List<TaskCompletionSource> _runningAudits = [];

    public Task NextAuditAsync(CancellationToken cancellationToken)
    {
        var audit = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _pendingAudits.Add(audit);
        return audit.OrCancelledAsync(cancellationToken);
    }

    /// <summary>Assigns all pending audit requests to the pass that is starting. If it fails, the next pass completes them.</summary>
    public void OnAuditStarted()
    {
        _runningAudits.AddRange(_pendingAudits);
        _pendingAudits.Clear();
    }

    public void OnAuditCompleted()
    {
        foreach (var audit in _runningAudits)
            audit.TrySetResult();
        _runningAudits.Clear();
    }

    public async Task<SwitchPort> WhenForwardingAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        (await AddAsync(attachment, Until.Forwarding, cancellationToken))!;

    public Task WhenFlowsRemovedAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        AddAsync(attachment, Until.NoFlows, cancellationToken);

    public Task WhenRemovedAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        AddAsync(attachment, Until.Gone, cancellationToken);

    /// <summary>Ends every waiter whose condition holds, or can't hold any more.</summary>
    public void CompleteReady() => _waiters.RemoveAll(TryComplete);

    private Task<SwitchPort?> AddAsync(AttachmentId attachment, Until until, CancellationToken cancellationToken)
    {
        var waiter = new Waiter(attachment, until, new(TaskCreationOptions.RunContinuationsAsynchronously));
        if (!TryComplete(waiter))
            _waiters.Add(waiter);
        reconciler.Wake();
        return waiter.Completion.OrCancelledAsync(cancellationToken);
    }

    private bool TryComplete(Waiter waiter)
    {
        // The wait was cancelled.
        if (waiter.Completion.Task.IsCompleted)
            return true;
        var port = projection.State.Ports.GetValueOrDefault(waiter.Attachment, PortState.Absent);
        return waiter.Until == Until.Forwarding ? TryCompleteForwarding(waiter, port) : TryCompleteRemoval(waiter, port);
    }

    private bool TryCompleteForwarding(Waiter waiter, PortState port)
    {
        if (!port.IsDesired || reconciler.IsDetachedEarly(waiter.Attachment))
            return waiter.Completion.TrySetCanceled();
        if (reconciler.RefusalOf(port.Request!.HostInterface) is { } refusal)
        {
            return waiter.Completion.TrySetException(
                new SwitchException($"add port {port.Request.HostInterface}", refusal, isTransient: false));
        }
        if (reconciler.IsInSync && reconciler.RefusalOf(waiter.Attachment) is { } refusedFlows)
            return waiter.Completion.TrySetException(new SwitchException("add flows", refusedFlows, isTransient: false));
        if (!reconciler.IsInSync || !ovs.Ports.TryGetValue(port.Request.HostInterface, out var actual))
            return false;
        if (actual.Error is { Length: > 0 } error)
            return waiter.Completion.TrySetException(new SwitchException($"open {actual.Name}", error, isTransient: false));
        if (actual.OfPort is not { } ofPort || !reconciler.Programmed.HasAny(Port.Id(waiter.Attachment)))
            return false;
        if (ofPort == port.OfPort)
            return waiter.Completion.TrySetResult(actual);
        return reconciler.IsReplacement(actual) && waiter.Completion.TrySetException(new SwitchException($"open {actual.Name}",
            $"Open vSwitch gave it ofport {ofPort} instead of {port.OfPort}, which another port has", isTransient: false));
    }

    private bool TryCompleteRemoval(Waiter waiter, PortState port)
    {
        if (port.IsDesired && !reconciler.IsDetachedEarly(waiter.Attachment))
            return waiter.Completion.TrySetCanceled();
        var isRemoved = reconciler.IsInSync
            && !reconciler.Programmed.HasAny(Port.Id(waiter.Attachment))
            && (waiter.Until == Until.NoFlows || reconciler.HasFlushed(waiter.Attachment) && !ovs.Ports.Values.Any(p => p.Attachment == waiter.Attachment));
        return isRemoved && waiter.Completion.TrySetResult(null);
    }
}
