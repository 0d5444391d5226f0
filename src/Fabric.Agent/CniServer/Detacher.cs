using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Detaches a pod interface of any CNI plugin type, even while Open vSwitch or the journal is unavailable. Lives on the event loop.</summary>
public sealed class Detacher(IEntityHost host, Reconciler reconciler, UnjournalledDetacher unjournalled, PendingAdds pending)
{
    private const string OvsUnavailable = "Open vSwitch does not answer; the detachment continues when it answers again";

    /// <summary>The part of DEL that all plugins share. It does not run the IPAM plugin.</summary>
    public async Task<CniError?> DelAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        pending.MarkDetached(attachment);
        if (await unjournalled.AwaitsImportAsync(attachment, cancellationToken))
            return CniErrors.TryAgainLater($"{attachment} is not detached yet: the lost journal is being rebuilt", request.Correlation);
        var reason = request.DeferredAt is { } at
            ? string.Create(CultureInfo.InvariantCulture, $"CNI DEL at {at.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'}, deferred because no agent answered")
            : "CNI DEL";
        var result = await DetachAsync(request, reason);
        var isRemoved = result is AskResult.Unavailable && await TryWithoutJournalAsync(request, attachment, cancellationToken);
        if (isRemoved && !unjournalled.IsJournalUnwritable)
        {
            // The journal can be written again, so answer only once this detachment is journalled.
            result = await DetachAsync(request, reason);
            isRemoved = false;
        }
        if (result is AskResult.Unavailable unavailable && !isRemoved)
            return CniErrors.TryAgainLater($"{attachment} is not detached yet: {unavailable.Reason}", request.Correlation);
        return result is AskResult.Rejected rejected ? CniErrors.Unclassified(rejected.Reason.ToString(), request.Correlation) : null;
    }

    /// <summary>
    /// Requests a detachment and waits for it to finish, unless Open vSwitch is down. In that case the runtime gets its reply now and will repeat its DEL; the
    /// journalled detachment continues when Open vSwitch is back.
    /// </summary>
    public async Task<AskResult> DetachAsync(CniRequest request, string reason)
    {
        var command = new Port.Command.Detach(request.Attachment!.Value, reason);
        // Send the command even while Open vSwitch is down: a DEL of an attachment that does not exist succeeds without it.
        if (!reconciler.IsInSync)
            return WithOvsReason(await host.AskPortAsync(request, command, OvsOutageTimeout.MaxOutage));
        var completion = new TaskCompletionSource<AskResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = ForwardAsync(host.AskPortAsync(request, command), completion);
        using (reconciler.OutageExpired.Register(() => completion.TrySetResult(new AskResult.Unavailable(OvsUnavailable))))
            return await completion.Task;

        AskResult WithOvsReason(AskResult result) =>
            result is AskResult.Unavailable && !reconciler.IsInSync ? new AskResult.Unavailable(OvsUnavailable) : result;
    }

    private static async Task ForwardAsync(Task<AskResult> ask, TaskCompletionSource<AskResult> completion) => completion.TrySetResult(await ask);

    private async Task<bool> TryWithoutJournalAsync(CniRequest request, AttachmentId attachment, CancellationToken cancellationToken)
    {
        if (!unjournalled.IsJournalUnwritable)
            return false;
        try
        {
            await unjournalled.RemoveAsync(attachment, request.Correlation, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is KernelException or SwitchException
            || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            // The answer is "try again later", with the journal's fault as the reason.
            return false;
        }
    }
}
