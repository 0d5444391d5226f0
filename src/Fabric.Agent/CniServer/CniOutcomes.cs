using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Translates an attachment's state or refusal into the result or error of an ADD.</summary>
public static class CniOutcomes
{
    /// <summary>Rejects an MTU that is too small for the pod's addresses.</summary>
    public static CniError? ValidateMtu(PortEvent.AttachmentRequested desired, CniRequest request) =>
        desired.MtuBytes < PodLinkRequest.MinIpv6MtuBytes
            && (desired.Pools.Any(p => Port.IsPoolOf(p, IpAddress.V6(0))) || desired.DelegatedAddresses.Any(a => a.Address.IsV6))
        ? CniErrors.InvalidConfiguration("mtu", $"{desired.MtuBytes}",
            $"at least {PodLinkRequest.MinIpv6MtuBytes}, because the pod gets an IPv6 address, and IPv6 needs that much", request.Correlation)
        : null;

    public static CniResult ResultOf(PortState port, CniRequest request, Sandbox sandbox)
    {
        var desired = port.Request!;
        var ready = port.Ready!;
        var link = AttachmentSteps.LinkRequestFor(port);
        var gateways = port.Assigned.Values.ToDictionary(a => a.Address.Address, a => (IpAddress?)a.Gateway);
        if (desired.Delegated is { } delegated)
        {
            foreach (var (address, gateway) in desired.DelegatedAddresses.Zip(delegated.Gateways))
                gateways[address.Address] = gateway;
        }
        ImmutableArray<CniInterface> interfaces =
        [
            new(desired.HostInterface.Value, ready.HostMac.ToString(), "", desired.MtuBytes),
            new(desired.Attachment.IfName.Value, ready.Mac == default ? "" : ready.Mac.ToString(), sandbox.Ref.Path, desired.MtuBytes,
                PciId: desired.UserBridge?.Function?.Address ?? ""),
        ];
        return new CniResult(
            interfaces,
            [.. link.Addresses.Select(a => new CniIp(a, gateways.GetValueOrDefault(a.Address) ?? GatewayOf(link, a), Interface: 1))],
            [.. RoutesOf(port).Select(r => new CniRoute(r.Destination, r.Gateway))],
            // As in the reference plugins, the configuration's DNS settings replace the IPAM plugin's.
            request.Configuration.Dns.IsEmpty ? desired.Delegated?.Dns ?? CniDns.Empty : request.Configuration.Dns);
    }

    /// <summary>The routes that were set for an attachment.</summary>
    public static IEnumerable<PodRoute> RoutesOf(PortState port) => AttachmentSteps.LinkRequestFor(port).Routes.Except(port.Ready?.SkippedRoutes ?? []);

    private static IpAddress? GatewayOf(PodLinkRequest link, AddressPrefix address) =>
        link.Routes.FirstOrDefault(r => r.Destination.PrefixLength == 0 && r.Destination.IsV6 == address.Address.IsV6)?.Gateway;

    public static CniError ErrorOf(
        AskResult result, CniRequest request, ImmutableArray<IpAddress> addresses, PortState existing, Sandbox sandbox)
    {
        var attachment = request.Attachment!.Value;
        var network = request.Configuration.VirtualNetwork ?? request.Configuration.Network;
        var correlation = request.Correlation;
        if (result is AskResult.Unavailable unavailable)
            return CniErrors.TryAgainLater($"{attachment} could not be attached: {unavailable.Reason}", correlation);
        if (result is not AskResult.Rejected { Reason: var reason })
            return CniErrors.Unclassified($"unexpected answer {result}", correlation);
        return reason.Code switch
        {
            RejectionCode.AttachmentConflict => CniErrors.AttachedDifferently(attachment, reason.Message, correlation),
            RejectionCode.UnknownNetwork => CniErrors.InvalidConfiguration(
                request.Configuration.Annotations.HasFlag(AppliedAnnotations.Network)
                    ? $"annotation {PodAnnotations.NetworkKey} of pod {request.Args.Pod}"
                    : "network",
                $"\"{network}\"", $"\"default\" or a virtual network's name: {reason.Message}", correlation),
            RejectionCode.BlocksExhausted or RejectionCode.PoolExhausted => CniErrors.PoolExhausted(network, reason.Message, correlation),
            RejectionCode.AddressOutOfRange or RejectionCode.AddressReserved or RejectionCode.AddressInUse or RejectionCode.AddressMismatch =>
                CniErrors.AddressUnavailable(addresses, network, reason.Message, correlation),
            RejectionCode.InterfaceExists => CniErrors.InterfaceExists(attachment.IfName, sandbox.Ref.Path, correlation),
            RejectionCode.Ovs or RejectionCode.OfPortsExhausted =>
                CniErrors.PortFailed(HostInterfaceName.Of(attachment).Value, reason.Message, correlation),
            RejectionCode.Sandbox => CniErrors.HostNamespace(sandbox.Ref.Path, correlation),
            RejectionCode.Kernel => CniErrors.InputOutput($"attaching {attachment}", reason.Message, correlation),
            RejectionCode.Internal => CniErrors.Unclassified(reason.Message, correlation),
            // These conditions are temporary, or an operator resolves them.
            RejectionCode.Detaching or RejectionCode.DetachedConcurrently or RejectionCode.Timeout or RejectionCode.AgentRestarted
                or RejectionCode.Unavailable or RejectionCode.OvsUnavailable or RejectionCode.AddressesStillInUse or RejectionCode.PoolClosed
                or RejectionCode.OfPortInUse or RejectionCode.NotConfigured or RejectionCode.NetworkRecreated or RejectionCode.ZonesExhausted
                // These never occur for an attachment: they are replies to operators and to the cluster's singletons.
                or RejectionCode.UnknownNode or RejectionCode.NodeUp or RejectionCode.UpgradePending
                or RejectionCode.ClusterCidrInvalid or RejectionCode.PodCidrsExhausted
                or RejectionCode.AssignmentsOutdated or RejectionCode.CidrSourceImmutable or RejectionCode.CidrSourceUnknown or RejectionCode.MeshNotOpen
                or RejectionCode.MeshConfigConflict or RejectionCode.NetworkExists or RejectionCode.NetworkInvalid or RejectionCode.NetworkInUse
                or RejectionCode.VniInUse or RejectionCode.VnisExhausted or RejectionCode.KeyInUse => CniErrors.TryAgainLater(
                    $"{attachment} could not be attached (its stage was {existing.Stage.ToString().ToLowerInvariant()}): {reason.Message}", correlation),
        };
    }
}
