using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Announces virtual IPs on layer 2: only the node to which an address is assigned answers ARP and NDP for it.</summary>
/// <remarks>The kernel drops addresses that are not renewed. So a restart of the agent moves nothing, and a dead agent can't keep them.</remarks>
internal sealed class Layer2Announcer(IVirtualIpDriver kernel) : IVirtualIpAnnouncer
{
    public ImmutableArray<IpAddress> Select(AddressAssignments.State assignments, NodeName node) => assignments.AddressesOn(node);

    public Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken) => kernel.ReadAsync(cancellationToken);

    public Task AnnounceAsync(ImmutableArray<IpAddress> addresses, AddressAssignments.State? assignments, CancellationToken cancellationToken) =>
        assignments is null && !addresses.IsEmpty ? kernel.RenewAsync(AddressAssignments.AddressLifetime, cancellationToken)
        : kernel.ConfigureAsync(
            [.. addresses.Select(a => new VirtualIp(a, assignments!.ByAddress[a].Binding))], AddressAssignments.AddressLifetime, cancellationToken);
}
