using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>A host port that is forwarded to a pod, for one address family.</summary>
public sealed record NodePortMapping
{
    /// <summary>The transport protocol as nft names it: <c>tcp</c>, <c>udp</c> or <c>sctp</c>.</summary>
    public required string Protocol { get; init; }

    /// <summary>The node's port, 1–65535.</summary>
    public required int Port { get; init; }

    /// <summary>The host IP; null for all of the node's addresses in the family.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>The pod's address, which decides the family.</summary>
    public required IPAddress Target { get; init; }

    /// <summary>The pod's port, 1–65535.</summary>
    public required int TargetPort { get; init; }
}
