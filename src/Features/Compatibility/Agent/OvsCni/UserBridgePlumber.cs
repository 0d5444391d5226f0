using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Attaches pods to user-managed Open vSwitch bridges, and detaches them.</summary>
/// <remarks>Lives on the event loop. Every call may be repeated, and may find its work partly done after a crash.</remarks>
public sealed class UserBridgePlumber(
    IKernel kernel, Plumbing plumbing, PodLinkQueue links, IUserBridges bridges, UserPortPolicies policies, NodeFold fold, Sandboxes sandboxes,
    TimeProvider time) : IPortDriver
{
    /// <summary>The attach calls in progress.</summary>
    private readonly Dictionary<AttachmentId, (CancellationTokenSource Until, Task Ended)> _joining = [];

    public bool Serves(IDriverCall call) => call is DriverCall.JoinBridge or DriverCall.LeaveBridge;

    public void Start(DriverRequest request) =>
        _ = request.Call is DriverCall.JoinBridge join ? JoinAsync(request, join) : LeaveAsync(request, (DriverCall.LeaveBridge)request.Call);

    private async Task JoinAsync(DriverRequest request, DriverCall.JoinBridge call)
    {
        using var deadline = new CancellationTokenSource(Plumbing.CallTimeout, time);
        var until = deadline.Token;
        var ended = new TaskCompletionSource();
        _joining[call.Attachment] = (deadline, ended.Task);
        try
        {
            await plumbing.CreateAsync(request, call.Attachment, call.Attempt, async (link, enter) =>
            {
                enter("policies");
                await policies.ApplyAsync(link.Port, link.Sandbox, until);
                enter("port");
                var wanted = UserBridgeReconciler.WantedOf(link.Port);
                if (await bridges.KeepAsync(wanted.Port.Database, () => IsWanted(call) ? [wanted] : [], until) is [{ Fault: { } fault }])
                    throw new SwitchException("add the port", fault, isTransient: false);
                var there = await WhenUpAsync(wanted, until);
                var forwardingAt = time.GetUtcNow();
                enter("announcement");
                if (link.Created.PodIfIndex > 0)
                    await kernel.AnnounceAsync(link.Request, link.Sandbox, Task.CompletedTask, until);
                return new ForwardingPort(UserBridgePort.NoOfPort, there.InterfaceUuid, forwardingAt, there.OfPort);
            }, until);
        }
        finally
        {
            if (_joining.GetValueOrDefault(call.Attachment).Ended == ended.Task)
                _joining.Remove(call.Attachment);
            ended.SetResult();
        }
    }

    /// <summary>
    /// Cancels the attach call of an attachment that is being detached. The call would hold the pod's namespace open while waiting for a port that never
    /// comes up.
    /// </summary>
    private Task StopJoining(AttachmentId attachment)
    {
        if (!_joining.TryGetValue(attachment, out var joining))
            return Task.CompletedTask;
        joining.Until.Cancel();
        return joining.Ended;
    }

    private bool IsWanted(DriverCall.JoinBridge call) =>
        fold.State.Ports.TryGetValue(call.Attachment, out var port) && port.Attempt == call.Attempt && port.IsWanted;

    private async Task<UserPort> WhenUpAsync(WantedUserPort wanted, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(wanted.Port.UpWithinMs), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await bridges.WhenUpAsync(wanted.Port.Database, wanted.Name, NeedsLink(wanted.Port), either.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SwitchException("open the port", $"the link of {wanted.Name} did not come up in Open vSwitch within {wanted.Port.UpWithinMs} ms; "
                + "is ovs-vswitchd running? link_state_check_retries and link_state_check_interval give it more time", isTransient: false, e);
        }
    }

    /// <summary>Whether the port's link comes up on attach. A virtual function without a network device comes up only with its userspace driver.</summary>
    internal static bool NeedsLink(UserBridgePort port) => port.Function is not { NetDevice: null };

    private async Task LeaveAsync(DriverRequest request, DriverCall.LeaveBridge call)
    {
        // Acquire the network namespace before any await: a failed ADD may return in the meantime, which releases the handle.
        using var sandbox = fold.State.Ports.GetValueOrDefault(call.Attachment)?.Request is { } asked
            ? sandboxes.Acquire(call.Attachment, asked.Sandbox)
            : null;
        await plumbing.RemoveAsync(request, call.Attachment, call.Attempt, async (port, enter, until) =>
        {
            enter("namespace");
            await StopJoining(call.Attachment).WaitAsync(until);
            await policies.WhenNamespaceIdleAsync(call.Attachment).WaitAsync(until);
            enter("port");
            // Remove the port first: Open vSwitch would log an error for each port whose device vanishes.
            await bridges.RemoveAsync(port.Request!.UserBridge?.Database ?? "", a => a != call.Attachment, until);
            enter("interface");
            await links.DetachAsync(port.Request, sandbox, until);
        });
    }
}
