using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>The connections from the host and from external clients that are forwarded to Services through the gateway device.</summary>
/// <remarks>Connections to the Service CIDRs need no rules, because they are routed to that device.</remarks>
public sealed record NodeServices
{
    /// <summary>
    /// The DNAT targets for Services' external addresses, and for node ports, whose mappings have no address. Protocol, address and port are unique
    /// within a family.
    /// </summary>
    public IReadOnlyList<NodePortMapping> Mappings { get; init; } = [];

    /// <summary>Exceptions to <see cref="Mappings"/> for the node's own connections.</summary>
    public IReadOnlyList<NodePortMapping> OwnMappings { get; init; } = [];

    /// <summary>Whether the node itself also reaches node ports at 127.0.0.0/8. Linux can't route IPv6 packets from ::1 to another device.</summary>
    public bool HasLocalhostPorts { get; init; }

    /// <summary>Which of the node's addresses serve node ports; empty: all. It never includes loopback and link-local IPv6 addresses.</summary>
    public IReadOnlyList<IPNetwork> NodePortNetworks { get; init; } = [];

    /// <summary>Source addresses that are not routable outside the node, and so are masqueraded.</summary>
    public IReadOnlyList<IPAddress> Masqueraded { get; init; } = [];
}
