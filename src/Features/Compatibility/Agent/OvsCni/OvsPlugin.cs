using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Handles CNI calls for ovs-cni configurations: pod ports on user-managed bridges.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="cache">The cache that ovs-cni reads on DEL; null if there is none.</param>
internal sealed class OvsPlugin(
    IEntityHost host, NodeProjection projection, IUserBridges bridges, UserBridgeReconciler reconciler, IKernel kernel, LinkReconciler links,
    Func<CniSettings> settings, BasicReadiness readiness, IEnumerable<IAddStep> steps, PendingAdds pending, Detacher detacher, TimeProvider time,
    ILogger<OvsPlugin> log, OvsCache? cache = null)
    : IInterfacePlugin
{
    /// <summary>The kernel's default MTU for a veth pair.</summary>
    private const int DefaultMtuBytes = 1500;

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    private readonly OvsPortLocator _locator = new(projection, bridges, kernel, settings);

    public bool Serves(CniConfiguration configuration) => configuration.Ovs is not null;

    public async Task<(CniResult? Result, CniError? Error)> AddAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        if (await steps.PrepareAsync(request, cancellationToken) is { } prepareError)
            return (null, prepareError);
        if (readiness() is { IsReady: false } status)
            return (null, CniErrors.TryAgainLater(status.Reason, request.Correlation));
        if (request.Configuration.Ovs!.IsVdpa)
        {
            return (null, CniErrors.UnsupportedField("runtimeConfig.CNIDeviceInfoFile", "a vdpa device",
                "configure the device plugin to advertise the virtual function without vDPA", request.Correlation));
        }
        await FinishDetachingAsync(request);
        var (location, refusal) = await _locator.FindAsync(request, cancellationToken);
        if (location is null)
            return (null, refusal);
        await PruneStalePortsAsync(location.Port.Database, cancellationToken);
        // A virtual function with a userspace driver has no kernel interface to assign an address to, so skip IPAM.
        if (location.Port.Function is { NetDevice: null })
            ipam = null;
        // A retry during the first attempt's IPAM call waits for that attempt, and then finds the pod attached.
        using var addLock = ipam is null ? null : await pending.LockAsync(attachment, cancellationToken);
        var isIpamDeferred = ipam is not null && request.Configuration.IpamNeedsInterface;
        var existing = projection.State.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var desired = CreateRequestedEvent(request, sandbox, location);
        var needsLease = ipam is not null && !isIpamDeferred && existing.Stage == PortStage.Absent;
        if (needsLease)
        {
            var (leased, failure) = await LeaseAsync(desired, request, ipam!, addLock!, cancellationToken);
            if (leased is null)
                return (null, failure);
            if (CniOutcomes.ValidateMtu(leased, request) is { } mtuError)
            {
                await ipam!.UndoAsync(cancellationToken);
                return (null, mtuError);
            }
            desired = leased;
        }
        if (cache is not null)
            await cache.WriteAsync(attachment, request.Configuration, location.Port);
        var reply = await host.AskPortAsync(request, new Port.Command.Attach(desired));
        if (reply is AskResult.Replied { Reply: Port.Reply.Attached attached })
        {
            if (existing.Stage == PortStage.Ready && await RepairAndCheckAsync(attached.State, cancellationToken) is { } fault)
                return (null, CniErrors.TryAgainLater($"{attachment} is attached, but can't be checked: {fault}", request.Correlation));
            return isIpamDeferred && attached.State.Addresses.IsEmpty
                ? await LeaseAfterAttachAsync(attached.State, request, sandbox, ipam!, cancellationToken)
                : (CniOutcomes.ResultOf(attached.State, request, sandbox), null);
        }
        // The lease is undone, since the runtime may never call DEL for an ADD that failed.
        if (needsLease)
            await ipam!.UndoAsync(cancellationToken);
        return (null, CniOutcomes.ErrorOf(reply, request, [], existing, sandbox));
    }

    public async Task<CniError?> CheckAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        if (!projection.State.Ports.TryGetValue(attachment, out var port))
            return await CheckOvsCniPortAsync(request, sandbox, ipam, cancellationToken);
        if (port is not { Stage: PortStage.Ready, Request.UserBridge: not null })
            return CniErrors.UnknownContainer(attachment, request.Configuration.Network, request.Correlation);
        if (!port.Request.Sandbox.IsSameNamespace(sandbox.Ref))
            return CniErrors.AttachedDifferently(attachment, "its network namespace has changed", request.Correlation);
        var differences = new List<string>();
        try
        {
            if (await RepairAndCheckAsync(port, cancellationToken) is { } fault)
                differences.Add(fault);
        }
        catch (SwitchException e) when (e.IsTransient)
        {
            return CniErrors.TryAgainLater($"{attachment} can't be checked: {e.Message}", request.Correlation);
        }
        var hasInterface = port.Request.UserBridge.Function is not { NetDevice: null };
        if (hasInterface)
            LinkComparison.Compare(await kernel.InspectAsync(attachment, sandbox, cancellationToken), port, request, differences);
        if (differences.Count > 0)
            return CniErrors.AttachmentDiffers(attachment, differences, request.Correlation);
        return ipam is null || !hasInterface ? null : await ipam.ForwardWithoutResultAsync(cancellationToken);
    }

    /// <summary>Compares an attachment created by ovs-cni with the result of its ADD. Fabric does not repair such attachments.</summary>
    private async Task<CniError?> CheckOvsCniPortAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var (attachment, ovs) = (request.Attachment!.Value, request.Configuration.Ovs!);
        ImmutableSortedDictionary<string, UserBridge> bridgesByName;
        try
        {
            bridgesByName = await bridges.ReadAsync(ovs.Database, cancellationToken);
        }
        catch (SwitchException e)
        {
            return CniErrors.TryAgainLater($"{attachment} can't be checked: {e.Message}", request.Correlation);
        }
        var (bridge, port) = bridgesByName.Values.SelectMany(b => b.Ports.Select(p => (b.Name, Port: p)))
            .FirstOrDefault(p => p.Port.BelongsTo(request.NetNsPath, attachment.IfName));
        if (port is null)
            return CniErrors.UnknownContainer(attachment, request.Configuration.Network, request.Correlation);
        var differences = new List<string>();
        if (ovs.Bridge.Length > 0 && ovs.Bridge != bridge)
            differences.Add($"its port is on bridge {bridge}");
        if (port.Fault is { } fault)
            differences.Add($"Open vSwitch's port {port.Name} is broken: {fault}");
        var vlans = UserPortVlans.Of(ovs.ToPort(bridge, bridgesByName[bridge].IsUserspace));
        if (port.Vlans != vlans)
            differences.Add($"its port has {UserPortVlans.Format(port.Vlans)} instead of {UserPortVlans.Format(vlans)}");
        var cached = cache is null ? null : await cache.ReadAsync(attachment);
        var hasInterface = cached?.Function is not { NetDevice: null };
        if (hasInterface)
            LinkComparison.Compare(await kernel.InspectAsync(attachment, sandbox, cancellationToken), request, differences);
        if (differences.Count > 0)
            return CniErrors.AttachmentDiffers(attachment, differences, request.Correlation);
        return ipam is null || !hasInterface ? null : await ipam.ForwardWithoutResultAsync(cancellationToken);
    }

    public async Task<CniError?> StatusAsync(CniRequest request, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        if (readiness() is { IsReady: false } status)
            return CniErrors.NotAvailable(status.Reason, request.Correlation);
        if ((await _locator.FindAsync(request, cancellationToken)).Error is { } error)
            return CniErrors.NotAvailable(error.Message, request.Correlation);
        return ipam is null ? null : await ipam.ForwardWithoutResultAsync(cancellationToken);
    }

    public async Task<CniError?> DelAsync(CniRequest request, Sandbox? sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        if (ipam is not null && request.Configuration.IpamNeedsInterface)
        {
            pending.MarkDetached(request.Attachment!.Value);
            if (await ipam.ForwardWithoutResultAsync(cancellationToken) is { } refusal)
                return refusal;
            ipam = null;
        }
        ResumeDetaching(request);
        return await detacher.DelAsync(request, cancellationToken) ?? await DeleteOvsCniPortAsync(request, sandbox, cancellationToken)
            ?? (ipam is null ? null : await ipam.ForwardWithoutResultAsync(cancellationToken));
    }

    /// <summary>
    /// Retries the return of a virtual function from the pod to the host. A restarted agent may be unable to enter the pod's network namespace until a
    /// request such as this one passes it again.
    /// </summary>
    private void ResumeDetaching(CniRequest request)
    {
        if (FindDetachingPort(request) is { Retries: > 0 } port)
            host.Tell(Port.Id(request.Attachment!.Value), new Port.Command.Retry(port.Attempt), request.Correlation);
    }

    /// <summary>Removes the resources that ovs-cni created for the attachment, and its cache file.</summary>
    private async Task<CniError?> DeleteOvsCniPortAsync(CniRequest request, Sandbox? sandbox, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        var cached = cache is null ? null : await cache.ReadAsync(attachment);
        try
        {
            var representor = cached?.Function is { } function ? await RepresentorOfAsync(function, cancellationToken) : null;
            var name = await bridges.RemoveOvsCniPortAsync(
                cached?.Database ?? request.Configuration.Ovs!.Database, request.NetNsPath, attachment.IfName, representor, cancellationToken);
            if (InterfaceName.TryParse(name, CultureInfo.InvariantCulture, out var device))
            {
                if (cached?.Function is null)
                    await kernel.DeleteForeignLinkAsync(device, cancellationToken);
                log.LogInformation("{Attachment}: port {Port}, which ovs-cni had created, was removed", attachment, name);
            }
            if (cached?.Function is { NetDevice: not null } assignedVf)
            {
                await kernel.ReleaseVfAsync(
                    new AssignedVf(attachment, assignedVf, representor ?? HostInterfaceName.Of(attachment), null) { IsForeign = true },
                    sandbox, cancellationToken);
            }
        }
        catch (Exception e) when (e is SwitchException or KernelException)
        {
            // Without a cache file, nothing was attached: a failed ADD is followed by a DEL, which must succeed.
            if (cached is not null)
                return CniErrors.TryAgainLater($"the port that ovs-cni created for {attachment} can't be removed: {e.Message}", request.Correlation);
        }
        if (cache is not null)
            await cache.DeleteAsync(attachment);
        return null;
    }

    public async Task OnGarbageCollectedAsync(IEnumerable<AttachmentId> attachments)
    {
        if (cache is null)
            return;
        foreach (var attachment in attachments)
            await cache.DeleteAsync(attachment);
    }

    /// <summary>Removes ovs-cni's stale ports after a reboot; without ovs-cni, nothing else would. A failure does not fail the ADD.</summary>
    private async Task PruneStalePortsAsync(string database, CancellationToken cancellationToken)
    {
        try
        {
            await bridges.PruneOvsCniPortsAsync(database, cancellationToken);
        }
        catch (SwitchException e)
        {
            log.LogWarning("stale ports of ovs-cni can't be removed: {Reason}", e.Message);
        }
    }

    /// <summary>The state of an attachment whose virtual function is being returned to the host; null if it is not.</summary>
    private PortState? FindDetachingPort(CniRequest request) =>
        projection.State.Ports.GetValueOrDefault(request.Attachment!.Value) is { Stage: PortStage.Unplumbing, Request.UserBridge.Function: not null } port
            ? port
            : null;

    private async Task FinishDetachingAsync(CniRequest request)
    {
        ResumeDetaching(request);
        if (FindDetachingPort(request) is not null)
            await host.AskPortAsync(request, new Port.Command.Detach(request.Attachment!.Value, "ADD came again"));
    }

    private async Task<InterfaceName?> RepresentorOfAsync(VirtualFunction function, CancellationToken cancellationToken) =>
        await kernel.FindVfAsync(function.Address, cancellationToken) switch
        {
            VfLookup.Found found => found.Representor,
            VfLookup.Unavailable unavailable => unavailable.Representor,
            _ => null,
        };

    private PortEvent.AttachmentRequested CreateRequestedEvent(CniRequest request, Sandbox sandbox, UserPortLocation location)
    {
        var attachment = request.Attachment!.Value;
        var configuration = request.Configuration;
        return new PortEvent.AttachmentRequested(
            attachment,
            configuration.Network,
            configuration.Digest,
            sandbox.Ref,
            location.Representor ?? HostInterfaceName.Of(attachment),
            configuration.Mac ?? location.Port.Function?.Mac ?? HostInterfaceName.MacOf(attachment),
            configuration.MtuBytes > 0 ? configuration.MtuBytes : location.Port.Function?.MtuBytes ?? DefaultMtuBytes,
            request.Args.Pod,
            Bridge.Id(settings().Bridge),
            Pools: [],
            RequestedAddresses: [],
            configuration.Ipam?.Type,
            DelegatedAddresses: [],
            Routes: [],
            Attempt: 0,
            settings().BootId,
            UserBridgePort.PlaceholderNetwork,
            UserBridge: location.Port)
        {
            PodCreated = request.PodCreated,
        };
    }

    private static async Task<(PortEvent.AttachmentRequested? Leased, CniError? Error)> LeaseAsync(
        PortEvent.AttachmentRequested desired, CniRequest request, IpamInvoker ipam, PendingAdds.AddLock addLock, CancellationToken cancellationToken)
    {
        var (result, error) = await ipam.LeaseAsync(addLock, cancellationToken);
        if (result is null)
            return (null, error);
        var (addresses, routes) = IpamInvoker.ToAddressesAndRoutes(result);
        return (desired with
        {
            // As with ovs-cni, a virtual function keeps the MAC that is configured on its NIC.
            Mac = request.Configuration.Mac ?? (addresses.IsEmpty || desired.UserBridge!.Function is not null ? desired.Mac : OvsMac.Of(addresses[0].Address)),
            DelegatedAddresses = addresses,
            Routes = routes,
            Delegated = new DelegatedIpamResult([.. result.Ips.Select(ip => ip.Gateway)], result.Dns),
        }, null);
    }

    /// <summary>
    /// Assigns the addresses that the IPAM plugin obtains through the interface. If the agent dies before they are journalled, the runtime's next ADD
    /// requests them again.
    /// </summary>
    private async Task<(CniResult? Result, CniError? Error)> LeaseAfterAttachAsync(
        PortState port, CniRequest request, Sandbox sandbox, IpamInvoker ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        var outcome = await ipam.ForwardAsync(cancellationToken);
        var error = (outcome as IpamOutcome.Failed)?.Error;
        if (outcome is IpamOutcome.Leased { Result: var result })
        {
            var (addresses, routes) = IpamInvoker.ToAddressesAndRoutes(result);
            var lease = new DeferredIpamLease(addresses, routes, new DelegatedIpamResult([.. result.Ips.Select(ip => ip.Gateway)], result.Dns));
            var link = AttachmentSteps.LinkRequestFor(port with { Request = port.Request! with { DelegatedAddresses = addresses, Routes = routes } });
            try
            {
                await kernel.AttachAsync(link, sandbox, cancellationToken);
                await kernel.AnnounceAsync(link, sandbox, Task.CompletedTask, cancellationToken);
                var reply = await host.AskPortAsync(request, new RecordLease(port.Attempt, lease));
                if (reply is AskResult.Replied { Reply: Port.Reply.Attached attached })
                    return (CniOutcomes.ResultOf(attached.State, request, sandbox), null);
                error = CniErrors.TryAgainLater($"the addresses of {attachment} can't be journalled: {reply}", request.Correlation);
            }
            catch (KernelException e)
            {
                error = CniErrors.InputOutput($"giving {attachment} its addresses", e.Message, request.Correlation);
            }
            await ipam.UndoAsync(cancellationToken);
        }
        await host.AskPortAsync(request, new Port.Command.Detach(attachment, "the IPAM plugin gave no usable address"));
        return (null, error);
    }

    /// <summary>Repairs the port and the link, and returns any remaining error.</summary>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    private async Task<string?> RepairAndCheckAsync(PortState port, CancellationToken cancellationToken)
    {
        if (await reconciler.RepairAsync(port, cancellationToken) is { } fault)
            return fault;
        if (await links.RepairAsync([port], cancellationToken) is { } failure)
            return $"{port.Request!.HostInterface} can't be checked: {failure}";
        using var deadline = new CancellationTokenSource(CheckTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await bridges.WhenUpAsync(
                port.Request!.UserBridge!.Database, port.Request.HostInterface, UserBridgeDriver.NeedsLink(port.Request.UserBridge), linked.Token);
            return null;
        }
        catch (SwitchException e) when (!e.IsTransient)
        {
            return $"Open vSwitch's port {port.Request!.HostInterface} is broken: {e.Message}";
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"the link of {port.Request!.HostInterface} is down in Open vSwitch";
        }
    }
}
