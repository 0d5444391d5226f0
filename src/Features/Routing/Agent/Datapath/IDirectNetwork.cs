using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The host operations that direct routing needs in addition to flows and host setup.</summary>
/// <remarks>Used from the event loop; calls complete on it. Failures are <see cref="KernelException"/>.</remarks>
public interface IDirectNetwork
{
    /// <summary>The pod CIDRs of those peers that have an address of the CIDR's family in a subnet of this node.</summary>
    Task<ImmutableHashSet<Cidr>> FindNeighborsAsync(ImmutableArray<TunnelEvent.TunnelOpened> peers, CancellationToken cancellationToken);

    /// <summary>Sends ICMP echo requests that must not be fragmented from this node's gateway address to a peer's.</summary>
    /// <returns>Whether a reply came in time.</returns>
    Task<bool> ProbeAsync(IpAddress source, IpAddress target, int packetBytes, TimeSpan timeout, CancellationToken cancellationToken);
}
