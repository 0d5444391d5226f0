using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Attaches a pod interface to Fabric's bridge for a CNI ADD: joins its network, runs any IPAM plugin, and asks the port's actor.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class Attacher(
    IEntityHost host, NodeProjection projection, IKernel kernel, Func<CniSettings> settings, NetworkReconciler networks, DelegatedAddresses delegated,
    PendingAdds pending, AttachmentCheck check, IEnumerable<IAddStep> steps, LocalBlocks blocks, IPodAddressSource? addresses = null)
{
    public async Task<(CniResult? Result, CniError? Error)> AttachAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        try
        {
            return await PrepareAndAttachAsync(request, sandbox, ipam, cancellationToken);
        }
        finally
        {
            blocks.EndReservations(request.Attachment!.Value);
            addresses?.OnAddCompleted(request.Attachment.Value);
        }
    }

    private async Task<(CniResult? Result, CniError? Error)> PrepareAndAttachAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        var node = settings();
        if (request.Configuration.VirtualNetwork is null && node.DirectMtuBytes is { } directMtu)
            node = node with { MtuBytes = directMtu };
        if (request.Configuration.MtuBytes > node.MtuBytes)
        {
            return (null, CniErrors.InvalidConfiguration("mtu", $"{request.Configuration.MtuBytes}",
                $"at most {node.MtuBytes}, the fabric's own MTU: larger packets would be lost in the tunnels", request.Correlation));
        }
        foreach (var step in steps)
        {
            if (await step.AdmitAsync(request, sandbox, cancellationToken) is { } refusal)
                return (null, refusal);
        }
        NetworkReconciler.NetworkHandle? joined = null;
        if (request.Configuration.VirtualNetwork is { } network)
        {
            var (granted, failure) = await networks.AcquireAsync(
                network, attachment, request.Configuration.Ips, request.Correlation, request.Args.Pod?.ToObjectRef(), cancellationToken);
            if (granted is null)
                return (null, CniOutcomes.ErrorOf(failure!, request, request.Configuration.Ips, PortState.Absent, sandbox));
            joined = granted;
        }
        // Until the attachment is in the journal, nothing else marks the network as in use on this node.
        using var handle = joined;
        // An uplink connects the network to a LAN. Hosts there send frames of the LAN's MTU, which a smaller interface would drop without an ICMP error.
        if (handle?.Joined.Uplink is { } uplink && await kernel.FindMtuAsync(uplink.Interface, cancellationToken) is { } lanMtu)
            node = node with { MtuBytes = lanMtu };
        var desired = BuildAttachment(request, sandbox, node, handle);
        if ((MissingFamilyError(desired, request) ?? CniOutcomes.ValidateMtu(desired, request)) is { } invalid)
            return (null, invalid);
        var (grant, denied) = addresses is null ? default : await addresses.GrantAsync(request, desired, cancellationToken);
        if (grant is not null)
            desired = desired with { Pools = grant.Pools, RequestedAddresses = grant.Addresses, Mac = request.Configuration.Mac ?? grant.Mac ?? desired.Mac };
        if ((denied ?? await steps.PrepareAsync(request, cancellationToken)) is { } prepareError)
            return (null, prepareError);
        return await AskPortAsync(request, desired, sandbox, ipam, cancellationToken);
    }

    private async Task<(CniResult? Result, CniError? Error)> AskPortAsync(
        CniRequest request, PortEvent.AttachmentRequested desired, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = desired.Attachment;
        // A retry while the first attempt's plugin runs waits for that attempt, and then finds it attached.
        using var addLock = ipam is null ? null : await pending.LockAsync(attachment, cancellationToken);
        var existing = projection.State.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var needsLease = ipam is not null && existing.Stage == PortStage.Absent;
        if (needsLease)
        {
            var (leased, refusal) = await delegated.LeaseAsync(desired, request, ipam!, addLock!, cancellationToken);
            if (leased is null)
                return (null, refusal);
            if (CniOutcomes.ValidateMtu(leased, request) is { } mtuError)
            {
                await ipam!.UndoAsync(cancellationToken);
                return (null, mtuError);
            }
            desired = leased;
        }
        else
        {
            await delegated.DetachOrphanedOwnersAsync(desired.RequestedAddresses, desired, request);
        }
        var result = await host.AskPortAsync(request, new Port.Command.Attach(desired));
        if (result is AskResult.Replied { Reply: Port.Reply.Attached attached })
        {
            // This is a repeated ADD. Success promises that traffic passes, so repair the link first.
            if (existing.Stage == PortStage.Ready && await check.RepairAsync(attached.State, cancellationToken) is { } failure)
                return (null, CniErrors.TryAgainLater($"{attachment} is attached, but can't be checked: {failure}", request.Correlation));
            foreach (var step in steps)
                step.OnAttached(request);
            return (CniOutcomes.ResultOf(attached.State, request, sandbox), null);
        }
        // The lease is undone, since the runtime may never call DEL for an ADD that failed.
        if (needsLease)
            await ipam!.UndoAsync(cancellationToken);
        return (null, CniOutcomes.ErrorOf(result, request, desired.RequestedAddresses, existing, sandbox));
    }

    /// <summary>Refuses an annotated address of a family that the pod's network does not have. Otherwise it would be ignored silently.</summary>
    private static CniError? MissingFamilyError(PortEvent.AttachmentRequested desired, CniRequest request)
    {
        if (!request.Configuration.Annotations.HasFlag(AppliedAnnotations.Addresses))
            return null;
        foreach (var address in desired.RequestedAddresses)
        {
            if (!desired.Pools.Any(p => Port.IsPoolOf(p, address)))
            {
                return CniErrors.InvalidConfiguration($"annotation {PodAnnotations.AddressesKey} of pod {request.Args.Pod}", $"\"{address}\"",
                    $"absent: the pod's network has no {(address.IsV6 ? "IPv6" : "IPv4")} addresses", request.Correlation);
            }
        }
        return null;
    }

    private static PortEvent.AttachmentRequested BuildAttachment(CniRequest request, Sandbox sandbox, CniSettings node, NetworkReconciler.NetworkHandle? handle)
    {
        var attachment = request.Attachment!.Value;
        var configuration = request.Configuration;
        return new PortEvent.AttachmentRequested(
            attachment,
            configuration.Network,
            configuration.Digest,
            sandbox.Ref,
            HostInterfaceName.Of(attachment),
            configuration.Mac ?? HostInterfaceName.MacOf(attachment),
            configuration.MtuBytes > 0 ? configuration.MtuBytes : node.MtuBytes,
            request.Args.Pod,
            Bridge.Id(node.Bridge),
            handle is not null ? NetworkReconciler.PoolsOf(handle.Joined) : configuration.Ipam is null ? node.Pools : [],
            configuration.Ips,
            configuration.Ipam?.Type,
            [],
            [.. request.Routes.Select(r => new PodRoute(r.Destination, r.Gateway ?? GatewayOf(r.Destination, node, handle))).Where(r => r.Gateway is not null)],
            Attempt: 0,
            node.BootId,
            handle is null ? null : new VirtualAttachment(handle.Joined.Network, handle.Claimed),
            OwnerInterface: request.PrimaryInterface,
            RuntimeConfig: configuration.Runtime.IsEmpty ? null : configuration.Runtime)
        {
            PodCreated = request.PodCreated,
        };
    }

    /// <summary>The gateway of the attachment's network; null if the network has no addresses of the family.</summary>
    private static IpAddress? GatewayOf(Cidr destination, CniSettings node, NetworkReconciler.NetworkHandle? handle) => handle is not null
        ? handle.Joined.Subnets.Where(s => s.Cidr.IsV6 == destination.IsV6).Select(s => (IpAddress?)s.Gateway).FirstOrDefault()
        : node.PodCidrs.Where(c => c.IsV6 == destination.IsV6).Select(c => (IpAddress?)c.At(1)).FirstOrDefault();
}
