using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>Which of the node's connections, and of those that arrive from outside, lead to Services behind the gateway device.</summary>
/// <remarks>Connections to the Services' CIDRs need no rules: routes lead them there.</remarks>
public sealed record NodeServices
{
    /// <summary>
    /// Where connections to a Service's further addresses go, and those to ports of the node, which are the mappings without an address. No two have the same
    /// protocol, address and port in a family.
    /// </summary>
    public IReadOnlyList<NodePortMapping> Mappings { get; init; } = [];

    /// <summary>Exceptions to <see cref="Mappings"/> for the node's own connections.</summary>
    public IReadOnlyList<NodePortMapping> OwnMappings { get; init; } = [];

    /// <summary>Whether the node itself also reaches these ports at 127.0.0.0/8. Linux can't route IPv6 packets from ::1 to another device.</summary>
    public bool HasLocalhostPorts { get; init; }

    /// <summary>Which of the node's addresses have these ports; empty: all. It never includes loopback and link-local IPv6 addresses.</summary>
    public IReadOnlyList<IPNetwork> NodePortNetworks { get; init; } = [];

    /// <summary>Sources that no other machine can answer: what leaves the node with them is masqueraded.</summary>
    public IReadOnlyList<IPAddress> Masqueraded { get; init; } = [];
}
