using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Fabric.Node.Cluster;
using Fabric.Node.CniSpec;

namespace Fabric.Node.CniServer;

public sealed partial class CniService
{
    private async Task<CniResultFrame> AddAsync(
        CniRequest request, Sandbox sandbox, IpamRounds? ipam, CancellationToken cancellationToken)
    {
        var (result, error) = await AddTogetherAsync(request, sandbox, ipam, cancellationToken);
        return result is not null
            ? CniReply.Added(result.After(request.Configuration.PrevResult), request.Configuration.CniVersion)
            : CniReply.Failed(error!, request.Configuration.CniVersion);
    }

    private async Task<(CniResult? Result, CniError? Error)> AddInnerAsync(
        CniRequest request, Sandbox sandbox, IpamRounds? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        // The journal still says that the attachment is ready, and will soon say that it is detached. A success now would not last.
        if (withoutJournal.IsPending(attachment))
        {
            return (null, CniErrors.TryAgainLater(
                $"{attachment} was detached while the journal could not be written, and the detachment is not in the journal yet", request.Correlation));
        }
        if (request.Configuration.Ovs is not null)
        {
            return await PreparePoliciesAsync(request, cancellationToken) is { } unjudged
                ? (null, unjudged)
                : await onUserBridges.AddAsync(request, sandbox, ipam, _leases, cancellationToken);
        }
        if (readiness() is { IsReady: false, IsFull: false } now)
            return (null, CniErrors.TryAgainLater(now.Reason, request.Correlation));
        if (request.Configuration.Ipam?.Type == "dhcp")
        {
            return (null, CniErrors.UnsupportedField("ipam.type", "dhcp",
                "no DHCP server can answer on the fabric's pod network; leave ipam out to get an address from Fabric, or use host-local or static",
                request.Correlation));
        }
        var (annotated, invalid) = await AnnotateAsync(request, cancellationToken);
        if (annotated is null)
            return (null, invalid);
        if (annotated.Configuration.Runtime.Bandwidth?.Egress is { } egress && !ovs.HasMeters)
        {
            return (null, CniErrors.UnsupportedField("runtimeConfig.bandwidth.egressRate", $"{egress.BitsPerSecond}",
                "this machine's Open vSwitch has no meters, which need Linux 4.15; leave the limit out", request.Correlation));
        }
        if (_hostPorts.Claim(annotated) is { } taken)
            return (null, taken);
        try
        {
            return await AddAnnotatedAsync(annotated, sandbox, ipam, cancellationToken);
        }
        finally
        {
            _hostPorts.Release(annotated);
        }
    }

    private async ValueTask<CniError?> PreparePoliciesAsync(CniRequest request, CancellationToken cancellationToken) =>
        PodPolicies is not null && request.Args.Pod is { } pod && await PodPolicies.PrepareAsync(pod, cancellationToken) is { } unprepared
            ? CniErrors.TryAgainLater(unprepared, request.Correlation)
            : null;

    private async Task<(CniResult? Result, CniError? Error)> AddAnnotatedAsync(
        CniRequest request, Sandbox sandbox, IpamRounds? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        var node = settings();
        if (request.Configuration.MtuBytes > node.MtuBytes)
        {
            return (null, CniErrors.InvalidConfiguration("mtu", $"{request.Configuration.MtuBytes}",
                $"at most {node.MtuBytes}, the fabric's own MTU: larger packets would be lost in the tunnels", request.Correlation));
        }
        NetworkKeeper.Use? joined = null;
        if (request.Configuration.VirtualNetwork is { } network)
        {
            var (granted, failure) = await networks.UseAsync(
                network, attachment, request.Configuration.Ips, request.Correlation, request.Args.Pod?.ToObjectRef(), cancellationToken);
            if (granted is null)
                return (null, ErrorOf(failure!, request, request.Configuration.Ips, PortState.Absent, sandbox));
            joined = granted;
        }
        // Until the attachment is in the journal, nothing else says that the network is needed here.
        using var use = joined;
        // Machines on a provider network send frames of their LAN's MTU, which a smaller interface would drop without an ICMP error.
        if (use?.Joined.Uplink is { } uplink && await kernel.FindMtuAsync(uplink.Interface, cancellationToken) is { } lan)
            node = node with { MtuBytes = lan };
        var wanted = Wanted(request, sandbox, node, use);
        if ((MissingFamily(wanted, request) ?? MtuFault(wanted, request)) is { } unfit)
            return (null, unfit);
        if (await PreparePoliciesAsync(request, cancellationToken) is { } unjudged)
            return (null, unjudged);
        // A retry while the first attempt's plugin runs waits for that attempt, and then finds it attached.
        using var turn = ipam is null ? null : await _leases.TakeAsync(attachment, cancellationToken);
        var known = fold.State.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var needsLease = ipam is not null && known.Stage == PortStage.Absent;
        if (needsLease)
        {
            var (leased, refusal) = await LeaseAsync(wanted, request, ipam!, turn!, cancellationToken);
            if (leased is null)
                return (null, refusal);
            if (MtuFault(leased, request) is { } small)
            {
                await ipam!.UndoAsync(cancellationToken);
                return (null, small);
            }
            wanted = leased;
        }
        else
        {
            await DetachOrphanedHoldersAsync(wanted.RequestedAddresses, wanted, request);
        }
        var answer = await AskAsync(request, new Port.Command.Attach(wanted), attachment);
        if (answer is AskResult.Replied { Reply: Port.Reply.Attached attached })
        {
            // The runtime asks again. A success promises that traffic passes, so repair the link first.
            if (known.Stage == PortStage.Ready
                && (await links.RepairAsync([attached.State], cancellationToken)
                    ?? await gateway.RepairAsync(attached.State, cancellationToken)) is { } failure)
                return (null, CniErrors.TryAgainLater($"{attachment} is attached, but can't be checked: {failure}", request.Correlation));
            if (request.Configuration.Annotations == AnnotationUse.Unread)
                Annotations!.AttachedUnread(request.Args.Pod!, request.Configuration);
            return (ResultOf(attached.State, request, sandbox), null);
        }
        // The lease is undone, since the runtime may never call DEL for an ADD that failed.
        if (needsLease)
            await ipam!.UndoAsync(cancellationToken);
        return (null, ErrorOf(answer, request, wanted.RequestedAddresses, known, sandbox));
    }

    /// <summary>Refuses an MTU with which the pod can't have the addresses that it is to get.</summary>
    internal static CniError? MtuFault(PortEvent.AttachmentRequested wanted, CniRequest request) =>
        wanted.MtuBytes < PodLinkRequest.LeastIpv6MtuBytes
            && (wanted.Pools.Any(p => Port.IsPoolOf(p, IpAddress.V6(0))) || wanted.DelegatedAddresses.Any(a => a.Address.IsV6))
        ? CniErrors.InvalidConfiguration("mtu", $"{wanted.MtuBytes}",
            $"at least {PodLinkRequest.LeastIpv6MtuBytes}, because the pod gets an IPv6 address, and IPv6 needs that much", request.Correlation)
        : null;

    private static PortEvent.AttachmentRequested Wanted(CniRequest request, Sandbox sandbox, CniSettings node, NetworkKeeper.Use? use)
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
            use is not null ? NetworkKeeper.PoolsOf(use.Joined) : configuration.Ipam is null ? node.Pools : [],
            configuration.Ips,
            configuration.Ipam?.Type,
            [],
            [.. request.Routes.Select(r => new PodRoute(r.Destination, r.Gateway ?? GatewayOf(r.Destination, node, use))).Where(r => r.Gateway is not null)],
            Attempt: 0,
            node.BootId,
            use is null ? null : new VirtualAttachment(use.Joined.Network, use.Claimed),
            MadeWith: request.MadeWith,
            RuntimeConfig: configuration.Runtime.IsEmpty ? null : configuration.Runtime);
    }

    /// <summary>The gateway of the attachment's network; null if the network has no addresses of the family.</summary>
    private static IpAddress? GatewayOf(Cidr destination, CniSettings node, NetworkKeeper.Use? use) => use is not null
        ? use.Joined.Subnets.Where(s => s.Cidr.IsV6 == destination.IsV6).Select(s => (IpAddress?)s.Gateway).FirstOrDefault()
        : node.PodCidrs.Where(c => c.IsV6 == destination.IsV6).Select(c => (IpAddress?)c.At(1)).FirstOrDefault();

    internal static CniResult ResultOf(PortState port, CniRequest request, Sandbox sandbox)
    {
        var wanted = port.Request!;
        var ready = port.Ready!;
        var link = Plumbing.LinkOf(port);
        var gateways = port.Assigned.Values.ToDictionary(a => a.Address.Address, a => (IpAddress?)a.Gateway);
        if (wanted.Delegated is { } delegated)
        {
            foreach (var (address, gateway) in wanted.DelegatedAddresses.Zip(delegated.Gateways))
                gateways[address.Address] = gateway;
        }
        ImmutableArray<CniInterface> interfaces =
        [
            new(wanted.HostInterface.Value, ready.HostMac.ToString(), "", wanted.MtuBytes),
            new(wanted.Attachment.IfName.Value, ready.Mac == default ? "" : ready.Mac.ToString(), sandbox.Ref.Path, wanted.MtuBytes,
                PciId: wanted.UserBridge?.Function?.Address ?? ""),
        ];
        return new CniResult(
            interfaces,
            [.. link.Addresses.Select(a => new CniIp(a, gateways.GetValueOrDefault(a.Address) ?? GatewayOf(link, a), Interface: 1))],
            [.. RoutesOf(port).Select(r => new CniRoute(r.Destination, r.Gateway))],
            // As in the reference plugins, the configuration's DNS settings replace the IPAM plugin's.
            request.Configuration.Dns.IsEmpty ? wanted.Delegated?.Dns ?? CniDns.Empty : request.Configuration.Dns);
    }

    /// <summary>The routes that were set for an attachment.</summary>
    private static IEnumerable<PodRoute> RoutesOf(PortState port) => Plumbing.LinkOf(port).Routes.Except(port.Ready?.RoutesLeftOut ?? []);

    private static IpAddress? GatewayOf(PodLinkRequest link, AddressPrefix address) =>
        link.Routes.FirstOrDefault(r => r.Destination.PrefixLength == 0 && r.Destination.IsV6 == address.Address.IsV6)?.Gateway;

    internal static CniError ErrorOf(
        AskResult answer, CniRequest request, ImmutableArray<IpAddress> addresses, PortState known, Sandbox sandbox)
    {
        var attachment = request.Attachment!.Value;
        var network = request.Configuration.VirtualNetwork ?? request.Configuration.Network;
        var correlation = request.Correlation;
        if (answer is AskResult.Unavailable unavailable)
            return CniErrors.TryAgainLater($"{attachment} could not be attached: {unavailable.Reason}", correlation);
        if (answer is not AskResult.Rejected { Reason: var reason })
            return CniErrors.Unclassified($"unexpected answer {answer}", correlation);
        return reason.Code switch
        {
            RejectionCode.AttachedOtherwise => CniErrors.AttachedDifferently(attachment, reason.Message, correlation),
            RejectionCode.UnknownNetwork => CniErrors.InvalidConfiguration(
                request.Configuration.Annotations.HasFlag(AnnotationUse.Network)
                    ? $"annotation {PodAnnotations.NetworkKey} of pod {request.Args.Pod}"
                    : "network",
                $"\"{network}\"", $"\"default\" or a virtual network's name: {reason.Message}", correlation),
            RejectionCode.BlocksExhausted or RejectionCode.PoolExhausted => CniErrors.PoolExhausted(network, reason.Message, correlation),
            RejectionCode.AddressOutside or RejectionCode.AddressReserved or RejectionCode.AddressHeld or RejectionCode.AddressDiffers =>
                CniErrors.AddressUnavailable(addresses.FirstOrDefault(), network, reason.Message, correlation),
            RejectionCode.InterfaceExists => CniErrors.InterfaceExists(attachment.IfName, sandbox.Ref.Path, correlation),
            RejectionCode.Ovs or RejectionCode.OfPortsExhausted =>
                CniErrors.PortFailed(HostInterfaceName.Of(attachment).Value, reason.Message, correlation),
            RejectionCode.Sandbox => CniErrors.HostNamespace(sandbox.Ref.Path, correlation),
            RejectionCode.Kernel => CniErrors.InputOutput($"attaching {attachment}", reason.Message, correlation),
            RejectionCode.Internal => CniErrors.Unclassified(reason.Message, correlation),
            // These conditions pass by themselves, or an operator ends them.
            RejectionCode.Detaching or RejectionCode.DetachedMeanwhile or RejectionCode.Timeout or RejectionCode.AgentRestarted
                or RejectionCode.Unavailable or RejectionCode.OvsAway or RejectionCode.AddressesHeld or RejectionCode.PoolClosed
                or RejectionCode.OfPortHeld or RejectionCode.NotConfigured or RejectionCode.NetworkMadeAnew or RejectionCode.ZonesExhausted
                // No attachment meets these: they answer operators and the cluster's singletons.
                or RejectionCode.UnknownNode or RejectionCode.NodeUp or RejectionCode.UpgradePending
                or RejectionCode.ClusterCidrInvalid or RejectionCode.PodCidrsExhausted
                or RejectionCode.AssignmentsOutdated or RejectionCode.SourceFixed or RejectionCode.SourceUnknown or RejectionCode.MeshNotOpen
                or RejectionCode.MeshOpenOtherwise or RejectionCode.NetworkExists or RejectionCode.NetworkInvalid or RejectionCode.NetworkInUse
                or RejectionCode.VniInUse or RejectionCode.VnisExhausted => CniErrors.TryAgainLater(
                    $"{attachment} could not be attached (its stage was {known.Stage.ToString().ToLowerInvariant()}): {reason.Message}", correlation),
        };
    }
}
