using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>The inputs of a node's nftables ruleset.</summary>
public sealed record NodeRulesetSpec
{
    /// <summary>The name of the inet table that is dedicated to these rules.</summary>
    public string TableName { get; init; } = "fabric";

    /// <summary>The device between host and pods.</summary>
    public required string GatewayDevice { get; init; }

    /// <summary>The CIDRs of all pods of the cluster.</summary>
    public required IReadOnlyList<IPNetwork> ClusterCidrs { get; init; }

    /// <summary>Subnets of other host devices, such as a Linux bridge, that lie within the cluster CIDRs. Their traffic is not pod traffic.</summary>
    public IReadOnlyList<IPNetwork> OthersNetworks { get; init; } = [];

    /// <summary>Additional destinations that pods reach without masquerading.</summary>
    public IReadOnlyList<IPNetwork> NoMasqueradeCidrs { get; init; } = [];

    /// <summary>The host's IPv4 source address towards pods; null without IPv4 pods.</summary>
    public IPAddress? HostIdentityV4 { get; init; }

    /// <summary>The host's IPv6 source address towards pods; null without IPv6 pods.</summary>
    public IPAddress? HostIdentityV6 { get; init; }

    /// <summary>The UDP port of the overlay, 1–65535; null: the overlay is GRE (protocol 47).</summary>
    public int? OverlayUdpPort { get; init; }

    /// <summary>The tunnel endpoints of every node, of both families.</summary>
    public IReadOnlyList<IPAddress> Vteps { get; init; } = [];

    /// <summary>Whether the bridge is on the kernel datapath.</summary>
    public bool HasKernelDatapath { get; init; }

    /// <summary>The host ports that are forwarded to pods.</summary>
    public IReadOnlyList<NodePortMapping> PortMappings { get; init; } = [];

    /// <summary>The source MAC, such as <c>0a:00:00:00:00:02</c>, that marks packets from the gateway device for rejection; null if unused.</summary>
    public string? RefusedMac { get; init; }

    /// <summary>
    /// The base source MAC (last 12 bits zero) of egress traffic from the gateway device. Such packets are SNATed to an address of
    /// <see cref="Egress"/>, or dropped. Null if unused.
    /// </summary>
    public string? EgressMac { get; init; }

    /// <summary>This node's egress IPs. Each EgressAddress object, identified by its number, has at most one address of each family.</summary>
    public IReadOnlyList<NodeEgress> Egress { get; init; } = [];

    /// <summary>The Service traffic that the host forwards to the gateway device; null for none.</summary>
    public NodeServices? Services { get; init; }

    /// <summary>The Services' CIDRs, whose addresses are never the node's own, even if a device of the node has them.</summary>
    public IReadOnlyList<IPNetwork> ServiceCidrs { get; init; } = [];

    /// <summary>Additional sections of the table. Their rules follow those of the built-in parts.</summary>
    public IReadOnlyList<INodeRules> Extensions { get; init; } = [];

    /// <summary>Whether the rules may send connections to 127.0.0.0/8 to the gateway device, which then needs <c>route_localnet</c>.</summary>
    public bool TranslatesLoopback => PortMappings.Count > 0 || Services is { HasLocalhostPorts: true };

    /// <summary>The built-in parts, which the properties above configure, and then the extensions.</summary>
    internal INodeRules[] Parts =>
    [
        new NodeRejectRules(),
        new NodeEgressRules(),
        new NodeDatapathRules(),
        new NodeServiceRules(),
        new NodePortRules(),
        new NodeLoopbackRules(),
        .. Extensions,
    ];
}
