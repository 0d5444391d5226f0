using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Has a node ask one of its links whether other machines have addresses. Calls complete on the event loop.</summary>
public interface ILanProber
{
    /// <summary>The limit for one call.</summary>
    const int MaxAddresses = 256;

    /// <summary>This agent's node, which needs no request to another agent.</summary>
    NodeName Self { get; }

    /// <returns>The addresses that other machines have.</returns>
    /// <exception cref="IOException">The node can't probe; the message says why.</exception>
    Task<ImmutableArray<ForeignAddress>> ProbeAsync(NodeName node, string link, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken);
}

/// <summary>An address for which another machine answers.</summary>
public sealed record ForeignAddress(IpAddress Address, MacAddress Mac);
