using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>A protocol by which nodes attract the traffic for virtual IPs.</summary>
/// <remarks>Used on the event loop. Failures are <see cref="Datapath.Drivers.KernelException"/>, and the call is repeated.</remarks>
internal interface IVirtualIpAnnouncer
{
    /// <summary>The addresses that a node should announce by this protocol.</summary>
    ImmutableArray<IpAddress> Select(AddressAssignments.State assignments, NodeName node);

    /// <summary>The addresses that are announced now; an earlier agent may have announced them.</summary>
    Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Announces exactly these addresses, and withdraws all others. It is repeated every few seconds while there are any.</summary>
    /// <param name="assignments">Null while the cluster can't be read: the addresses keep the settings of an earlier agent.</param>
    Task AnnounceAsync(ImmutableArray<IpAddress> addresses, AddressAssignments.State? assignments, CancellationToken cancellationToken);
}
