using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;

namespace Fabric.Datapath.Reconcile;

/// <summary>Attaches and detaches pods on Fabric's bridge, and reports the outcome to the port's entity.</summary>
/// <remarks>Lives on the event loop. Every call may come twice, and may find its work half done after a crash.</remarks>
public sealed class PodPortDriver(
    IKernel kernel, AttachmentSteps steps, PodLinkQueue links, Reconciler reconciler, GatewayReconciler gateway, Sandboxes sandboxes, IEntityHost host,
    TimeProvider time, IPortDriverObserver observer) : IPortDriver
{
    private readonly MacWatcher _macs = new(kernel, host, time, observer);

    public bool CanHandle(IDriverCall call) => call is DriverCall.Plumb or DriverCall.Unplumb;

    public void Start(DriverRequest request) => _ = request.Call switch
    {
        DriverCall.Plumb call => AttachAsync(request, call),
        DriverCall.Unplumb call => DetachAsync(request, call),
        _ => throw new InvariantBrokenException($"no driver for {request.Call}"),
    };

    private async Task AttachAsync(DriverRequest request, DriverCall.Plumb call)
    {
        using var deadline = new CancellationTokenSource(AttachmentSteps.CallTimeout, time);
        var token = deadline.Token;
        await steps.CreateAsync(request, call.Attachment, call.Attempt, async (link, beginStep) =>
        {
            // Open vSwitch takes longest. Prepare the address announcement and MAC watch meanwhile, and await all before releasing the namespace.
            var forwarding = ForwardAsync(call, link, beginStep, token);
            await Task.WhenAll(forwarding, kernel.AnnounceAsync(link.Request, link.Sandbox, forwarding, token),
                _macs.WatchAsync(request, call, link.Sandbox, forwarding, token));
            return await forwarding;
        }, token);
    }

    private async Task<ForwardingPort> ForwardAsync(DriverCall.Plumb call, NewLink link, Action<string> beginStep, CancellationToken token)
    {
        var (request, created) = (link.Port.Request!, link.Created);
        beginStep("port");
        reconciler.OnLinkAdded(request.HostInterface);
        var switchPort = await WhenForwardingAsync(call, token);
        var forwardingAt = time.GetUtcNow();
        beginStep("bandwidth");
        // Set the bandwidth limit only now, because Open vSwitch removes it when it opens the device.
        if (request.Runtime.Bandwidth?.Ingress is not null)
            await kernel.RepairLinksAsync([LinkReconciler.RequestFor(request, created.HostIfIndex, created.HostMac)], token);
        beginStep("host ports");
        if (!request.Runtime.HostPorts.IsEmpty)
            await gateway.WhenAppliedAsync(token);
        beginStep("announcement");
        return new ForwardingPort(switchPort.OfPort!.Value, switchPort.InterfaceUuid, forwardingAt);
    }

    private async Task<SwitchPort> WhenForwardingAsync(DriverCall.Plumb call, CancellationToken cancellationToken)
    {
        var outageExpired = reconciler.OutageExpired;
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(outageExpired, cancellationToken);
        try
        {
            return await reconciler.WhenForwardingAsync(call.Attachment, linked.Token);
        }
        catch (OperationCanceledException) when (outageExpired.IsCancellationRequested)
        {
            throw new SwitchException("attach",
                reconciler.Fault is { } fault ? $"Open vSwitch is not ready: {fault}" : "Open vSwitch does not answer", isTransient: true);
        }
    }

    private Task DetachAsync(DriverRequest request, DriverCall.Unplumb call) =>
        steps.RemoveAsync(request, call.Attachment, call.Attempt, async (port, beginStep, token) =>
        {
            _macs.Stop(call.Attachment);
            beginStep("host ports");
            await RemoveHostPortsAsync(port, token);
            beginStep("flows");
            await reconciler.WhenFlowsRemovedAsync(call.Attachment, token);
            // Remove the port before the link. The kernel datapath reuses a deleted interface's port number at once, and Open vSwitch would mistake a
            // concurrently added port for this one.
            beginStep("port and interface");
            using var sandbox = sandboxes.Acquire(call.Attachment, port.Request!.Sandbox);
            await reconciler.WhenRemovedAsync(call.Attachment, token);
            await links.DetachAsync(port.Request, sandbox, token);
            reconciler.OnLinkRemoved(port.Request.HostInterface);
            // The host tracks no connections of virtual networks. Another pod may have the same address on the default network.
            if (port.Request.Virtual is null)
                kernel.FlushConnections([.. port.Addresses.Select(a => a.Address)]);
        });

    /// <summary>Waits until the pod's host port rules are removed. If that fails, the detachment continues anyway.</summary>
    private async Task RemoveHostPortsAsync(PortState port, CancellationToken cancellationToken)
    {
        if (port.Request!.Runtime.HostPorts.IsEmpty)
            return;
        try
        {
            await gateway.WhenAppliedAsync(cancellationToken);
        }
        catch (KernelException)
        {
            // GatewayReconciler has logged the error, and retries.
        }
    }
}
