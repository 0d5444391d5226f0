using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>
/// Addresses that an IPAM plugin assigns. The fabric carries only addresses from this node's blocks, which Fabric also allocates itself. So each address is
/// claimed from its pool, like an address that the configuration requests.
/// </summary>
internal sealed class DelegatedAddresses(IEntityHost host, NodeProjection projection, Func<CniSettings> settings, TimeProvider time)
{
    /// <summary>How many offers to try. A plugin that does not know Fabric's pods may offer some of their addresses first.</summary>
    private const int MaxOffers = 20;

    private static readonly AddressPool s_poolRules = new();

    /// <summary>Calls the plugin until it offers free addresses, and releases the rejected offers.</summary>
    public async Task<(PortEvent.AttachmentRequested? Attachment, CniError? Error)> LeaseAsync(
        PortEvent.AttachmentRequested desired, CniRequest request, IpamInvoker ipam, PendingAdds.AddLock addLock, CancellationToken cancellationToken)
    {
        var offered = new HashSet<IpAddress>();
        while (true)
        {
            var (result, error) = await ipam.LeaseAsync(addLock, cancellationToken);
            if (result is null)
                return (null, error);
            var (addresses, routes) = IpamInvoker.ToAddressesAndRoutes(result, request.Configuration.IsDefaultGateway);
            await DetachOrphanedOwnersAsync([.. addresses.Select(a => a.Address)], desired, request);
            if (FaultOf(addresses, desired) is not { } fault)
                return (WithLease(desired, addresses, routes, result), null);
            await ipam.UndoAsync(cancellationToken);
            if (!fault.IsTaken || !offered.Add(fault.Address) || offered.Count == MaxOffers)
                return (null, CniErrors.AddressUnavailable([fault.Address], desired.Network, fault.Reason, request.Correlation));
        }
    }

    private PortEvent.AttachmentRequested WithLease(
        PortEvent.AttachmentRequested desired, ImmutableArray<AddressPrefix> addresses, ImmutableArray<PodRoute> routes, IpamResult result)
    {
        // A pool allocates one address per attachment. A plugin's additional addresses of the same family are only checked against those in use.
        ImmutableArray<IpAddress> claimed = [.. addresses.Select(a => a.Address).DistinctBy(a => a.IsV6)];
        return desired with
        {
            Pools = [.. settings().Pools.Where(pool => claimed.Any(a => Port.IsPoolOf(pool, a)))],
            RequestedAddresses = claimed,
            DelegatedAddresses = addresses,
            Routes = routes,
            Delegated = new DelegatedIpamResult([.. result.Ips.Select(ip => ip.Gateway)], result.Dns),
        };
    }

    /// <summary>Why one of the addresses can't be assigned to the attachment under the pools' rules; null if all can.</summary>
    private (IpAddress Address, string Reason, bool IsTaken)? FaultOf(ImmutableArray<AddressPrefix> addresses, PortEvent.AttachmentRequested desired)
    {
        foreach (var address in addresses.Select(a => a.Address))
        {
            var pool = settings().Pools.Where(p => Port.IsPoolOf(p, address)).Select(projection.State.Pools.GetValueOrDefault).FirstOrDefault();
            if (pool?.Cidr?.Contains(address) != true)
            {
                return (address, $"IPAM plugin {desired.IpamPlugin} chose it, but "
                    + (pool?.Cidr is { } cidr ? $"this node's pod CIDR is {cidr}" : $"this node has no {(address.IsV6 ? "IPv6" : "IPv4")} pod CIDR")
                    + ", and other nodes can't reach pods outside the pod CIDR; give the plugin a range in it, or attach to a virtual network", false);
            }
            var decision = s_poolRules.Decide(pool, new AddressPool.Command.Allocate(desired.Attachment, address), time.GetUtcNow());
            if (decision is Decision.Rejected { Reason: var reason })
                return (address, reason.Message, true);
            if (OwnersOf([address], desired).FirstOrDefault() is { Request.Attachment: var owner })
                return (address, $"{address} is held by {owner}", true);
        }
        return null;
    }

    /// <summary>
    /// Detaches orphaned attachments that hold one of these addresses. A pod that died without a DEL keeps its address for a late DEL, but not when
    /// another pod asks for that address.
    /// </summary>
    public async Task DetachOrphanedOwnersAsync(ImmutableArray<IpAddress> addresses, PortEvent.AttachmentRequested desired, CniRequest request)
    {
        foreach (var owner in OwnersOf(addresses, desired).Where(p => p.IsOrphaned).Select(p => p.Request!.Attachment).ToArray())
        {
            await host.AskAsync(Port.Id(owner), new Port.Command.Detach(owner, "orphaned, and another pod asks for its address"),
                new AskContext(request.Correlation, PortRequests.Timeout));
        }
    }

    private IEnumerable<PortState> OwnersOf(ImmutableArray<IpAddress> addresses, PortEvent.AttachmentRequested desired) =>
        addresses.IsEmpty ? [] : projection.State.Ports.Values.Where(p => p.Request!.Attachment != desired.Attachment
            && p.Request.Virtual?.Network == desired.Virtual?.Network && p.Addresses.Any(a => addresses.Contains(a.Address)));
}
