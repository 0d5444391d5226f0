using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Answers CHECK for an attachment on Fabric's bridge. Lives on the event loop.</summary>
internal sealed class AttachmentCheck(
    IEntityHost host, NodeProjection projection, Reconciler reconciler, ISwitch ovs, IKernel kernel, LinkReconciler links, GatewayReconciler gateway,
    TimeProvider time)
{
    private static readonly TimeSpan PassTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Compares an attachment with the kernel and Open vSwitch, after one reconcile pass if something differs.</summary>
    public async Task<CniError?> CheckAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        if (!projection.State.Ports.TryGetValue(attachment, out var port) || port.Stage != PortStage.Ready)
            return CniErrors.UnknownContainer(attachment, request.Configuration.VirtualNetwork ?? request.Configuration.Network, request.Correlation);
        if (!port.Request!.Sandbox.IsSameNamespace(sandbox.Ref))
            return CniErrors.AttachedDifferently(attachment, "its network namespace has changed", request.Correlation);
        if (!await TryRefreshPortsAsync(cancellationToken))
            return CniErrors.TryAgainLater($"{attachment} can't be checked: Open vSwitch's database does not answer", request.Correlation);
        var differences = new List<string>();
        if (reconciler.IsInSync)
            await CompareSwitchAsync(port, differences, cancellationToken);
        if (!reconciler.IsInSync || differences.Count > 0)
        {
            // If Open vSwitch does not answer, that says nothing about the attachment, so report no difference.
            if (!await TryReconcileAsync(port, cancellationToken) && !reconciler.IsInSync)
            {
                return CniErrors.TryAgainLater(
                    $"{attachment} can't be checked: Open vSwitch does not answer, or is not in sync yet", request.Correlation);
            }
            differences.Clear();
            await CompareSwitchAsync(port, differences, cancellationToken);
        }
        // The link may have been set down a moment ago. A repairable fault is no reason to replace the pod.
        if (await links.RepairAsync([port], cancellationToken) is { } failure)
            differences.Add($"{port.Request.HostInterface} can't be checked: {failure}");
        if (await gateway.RepairAsync(port, cancellationToken) is { } fault)
            differences.Add($"host ports {string.Join(", ", port.Request.Runtime.HostPorts)} can't be checked: {fault}");
        var observed = await kernel.InspectAsync(attachment, sandbox, cancellationToken);
        LinkComparison.Compare(observed, port, request, differences);
        // The interface has the MAC of prevResult, but not the recorded one: a later plugin has changed it. Allow packets with the new MAC.
        if (differences.Count == 0 && observed!.Mac != port.Request.Mac)
        {
            await host.AskPortAsync(request, new Port.Command.LearnMac(port.Attempt, observed.Mac));
            if (!await TryReconcileAsync(port, cancellationToken))
                return CniErrors.TryAgainLater($"the MAC of {attachment} has changed, and its flows are not updated yet", request.Correlation);
        }
        if (differences.Count > 0)
            return CniErrors.AttachmentDiffers(attachment, differences, request.Correlation);
        return ipam is null ? null : await ipam.ForwardWithoutResultAsync(cancellationToken);
    }

    /// <summary>Repairs the attachment's link and host ports.</summary>
    /// <returns>Why that failed, or null.</returns>
    public async Task<string?> RepairAsync(PortState port, CancellationToken cancellationToken) =>
        await links.RepairAsync([port], cancellationToken) ?? await gateway.RepairAsync(port, cancellationToken);

    /// <summary>Fetches the changes to ports that Open vSwitch has not reported yet; false if it does not answer in time.</summary>
    private async Task<bool> TryRefreshPortsAsync(CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(PassTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await ovs.RefreshPortsAsync(linked.Token);
            return true;
        }
        catch (SwitchException)
        {
            // The session is lost. The check then waits for the reconciler, which reconnects and reads all ports.
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>Waits for one reconcile pass; false if it does not end in time. A fault that the pass repairs is no reason to replace the pod.</summary>
    private async Task<bool> TryReconcileAsync(PortState port, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(PassTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await reconciler.AuditAsync(linked.Token);
            // The pass is over once a missing port is in the database again; Open vSwitch opens it some milliseconds later.
            if (ovs.Ports.TryGetValue(port.Request!.HostInterface, out var ovsPort) && ovsPort is { OfPort: null, Error: null })
                await reconciler.WhenForwardingAsync(port.Request.Attachment, linked.Token);
            return true;
        }
        catch (SwitchException)
        {
            // The port could not be opened. The comparison that follows reports why.
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    private async Task CompareSwitchAsync(PortState port, List<string> differences, CancellationToken cancellationToken)
    {
        var desired = port.Request!;
        if (!ovs.Ports.TryGetValue(desired.HostInterface, out var ovsPort))
            differences.Add($"Open vSwitch has no port {desired.HostInterface}");
        else if (ovsPort.Error is { Length: > 0 } error)
            differences.Add($"Open vSwitch's port {desired.HostInterface} is broken: {error}");
        else if (ovsPort.OfPort is null)
            differences.Add($"Open vSwitch has not opened port {desired.HostInterface}");
        else if (ovsPort.OfPort != port.OfPort)
            differences.Add($"Open vSwitch's port {desired.HostInterface} has ofport {ovsPort.OfPort}, not {port.OfPort}");
        else if (!await HasFlowsAsync(desired.Attachment, cancellationToken))
            differences.Add("flows are missing or changed");
    }

    private async Task<bool> HasFlowsAsync(AttachmentId attachment, CancellationToken cancellationToken)
    {
        try
        {
            return await reconciler.HasFlowsOnBridgeAsync(Port.Id(attachment), cancellationToken);
        }
        catch (SwitchException)
        {
            // Open vSwitch has just disconnected. Report the flows as missing: the following pass detects the outage.
            return false;
        }
    }
}
