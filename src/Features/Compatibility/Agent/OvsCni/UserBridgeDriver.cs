using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Attaches pods to user-managed Open vSwitch bridges, and detaches them.</summary>
/// <remarks>Lives on the event loop. Every call may be repeated, and may find its work partly done after a crash.</remarks>
public sealed class UserBridgeDriver(
    IKernel kernel, AttachmentSteps steps, PodLinkQueue links, IUserBridges bridges, UserBridgeReconciler reconciler, IPortFilters filters,
    NodeProjection projection, Sandboxes sandboxes, TimeProvider time) : IPortDriver
{
    /// <summary>The attach calls in progress.</summary>
    private readonly Dictionary<AttachmentId, (CancellationTokenSource Cancellation, Task Ended)> _attaching = [];

    public bool CanHandle(IDriverCall call) => call is DriverCall.JoinBridge or DriverCall.LeaveBridge;

    public void Start(DriverRequest request) =>
        _ = request.Call is DriverCall.JoinBridge join ? AttachAsync(request, join) : DetachAsync(request, (DriverCall.LeaveBridge)request.Call);

    private async Task AttachAsync(DriverRequest request, DriverCall.JoinBridge call)
    {
        using var deadline = new CancellationTokenSource(AttachmentSteps.CallTimeout, time);
        var token = deadline.Token;
        var ended = new TaskCompletionSource();
        _attaching[call.Attachment] = (deadline, ended.Task);
        try
        {
            await steps.CreateAsync(request, call.Attachment, call.Attempt, async (link, beginStep) =>
            {
                beginStep("port");
                var desired = reconciler.DesiredPortOf(link.Port);
                if (await bridges.EnsurePortsAsync(desired.Port.Database, () => IsDesired(call) ? [desired] : [], token) is [{ Fault: { } fault }])
                    throw new SwitchException("add the port", fault, isTransient: false);
                var opened = await WhenUpAsync(desired, token);
                beginStep("policies");
                await filters.ApplyAsync(link.Port.Request!, token);
                var forwardingAt = time.GetUtcNow();
                beginStep("announcement");
                if (link.Created.PodIfIndex > 0)
                    await kernel.AnnounceAsync(link.Request, link.Sandbox, Task.CompletedTask, token);
                return new ForwardingPort(UserBridgePort.NoOfPort, opened.InterfaceUuid, forwardingAt, opened.OfPort);
            }, token);
        }
        finally
        {
            if (_attaching.GetValueOrDefault(call.Attachment).Ended == ended.Task)
                _attaching.Remove(call.Attachment);
            ended.SetResult();
        }
    }

    /// <summary>
    /// Cancels the attach call of an attachment that is being detached. The call would hold the pod's namespace open while waiting for a port that never
    /// comes up.
    /// </summary>
    private Task CancelAttachAsync(AttachmentId attachment)
    {
        if (!_attaching.TryGetValue(attachment, out var attaching))
            return Task.CompletedTask;
        attaching.Cancellation.Cancel();
        return attaching.Ended;
    }

    private bool IsDesired(DriverCall.JoinBridge call) =>
        projection.State.Ports.TryGetValue(call.Attachment, out var port) && port.Attempt == call.Attempt && port.IsDesired;

    private async Task<UserPort> WhenUpAsync(DesiredUserPort desired, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(desired.Port.LinkUpTimeoutMs), time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await bridges.WhenUpAsync(desired.Port.Database, desired.Name, NeedsLink(desired.Port), linked.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SwitchException("open the port", $"the link of {desired.Name} did not come up in Open vSwitch within {desired.Port.LinkUpTimeoutMs} ms; "
                + "is ovs-vswitchd running? link_state_check_retries and link_state_check_interval give it more time", isTransient: false, e);
        }
    }

    /// <summary>Whether the port's link comes up on attach. A virtual function without a network device comes up only with its userspace driver.</summary>
    internal static bool NeedsLink(UserBridgePort port) => port.Function is not { NetDevice: null };

    private async Task DetachAsync(DriverRequest request, DriverCall.LeaveBridge call)
    {
        // Acquire the network namespace before any await: a failed ADD may return in the meantime, which releases the handle.
        using var sandbox = projection.State.Ports.GetValueOrDefault(call.Attachment)?.Request is { } requested
            ? sandboxes.Acquire(call.Attachment, requested.Sandbox)
            : null;
        await steps.RemoveAsync(request, call.Attachment, call.Attempt, async (port, beginStep, token) =>
        {
            beginStep("namespace");
            await CancelAttachAsync(call.Attachment).WaitAsync(token);
            beginStep("port");
            // Remove the port first: Open vSwitch would log an error for each port whose device vanishes.
            await bridges.PrunePortsAsync(port.Request!.UserBridge?.Database ?? "", a => a != call.Attachment, token);
            beginStep("interface");
            await links.DetachAsync(port.Request, sandbox, token);
        });
    }
}
