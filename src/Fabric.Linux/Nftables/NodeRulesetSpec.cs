using System.Net;

namespace Fabric.Linux.Nftables;

/// <summary>What a node's static rules depend on.</summary>
public sealed record NodeRulesetSpec
{
    /// <summary>The table of family inet that holds all of it and nothing else.</summary>
    public string TableName { get; init; } = "fabric";

    /// <summary>The device between host and pods.</summary>
    public required string GatewayDevice { get; init; }

    /// <summary>The CIDRs of all pods of the cluster.</summary>
    public required IReadOnlyList<IPNetwork> ClusterCidrs { get; init; }

    /// <summary>Networks of other devices whose addresses lie in the cluster's CIDRs. What comes from there is no packet of a pod.</summary>
    public IReadOnlyList<IPNetwork> OthersNetworks { get; init; } = [];

    /// <summary>Further destinations a pod reaches under its own address.</summary>
    public IReadOnlyList<IPNetwork> NoMasqueradeCidrs { get; init; } = [];

    /// <summary>The address by which pods know this node, IPv4; null: no IPv4 pods.</summary>
    public IPAddress? HostIdentityV4 { get; init; }

    /// <summary>The address by which pods know this node, IPv6; null: no IPv6 pods.</summary>
    public IPAddress? HostIdentityV6 { get; init; }

    /// <summary>The UDP port of the overlay, 1–65535; null: the overlay is GRE (protocol 47).</summary>
    public int? OverlayUdpPort { get; init; }

    /// <summary>The tunnel endpoints of every node, of both families.</summary>
    public IReadOnlyList<IPAddress> Vteps { get; init; } = [];

    /// <summary>Null: the bridge is on the userspace datapath.</summary>
    public NodeKernelDatapath? KernelDatapath { get; init; }

    /// <summary>The node's ports that lead to pods.</summary>
    public IReadOnlyList<NodePortMapping> PortMappings { get; init; } = [];

    /// <summary>The sender's MAC, such as <c>0a:00:00:00:00:02</c>, of packets from the gateway device that are refused; null: none.</summary>
    public string? RefusedMac { get; init; }

    /// <summary>
    /// The sender's MAC, with 0 in its last 12 bits, of packets from the gateway device that leave the node under an address of <see cref="Egress"/> or not at
    /// all. Null: there are none.
    /// </summary>
    public string? EgressMac { get; init; }

    /// <summary>At most one address of each family for a number.</summary>
    public IReadOnlyList<NodeEgress> Egress { get; init; } = [];

    /// <summary>What leads to Services behind the gateway device; null: the node does not reach them there.</summary>
    public NodeServices? Services { get; init; }

    /// <summary>The Services' CIDRs, whose addresses are never the node's own, even if a device of the node has them.</summary>
    public IReadOnlyList<IPNetwork> ServiceCidrs { get; init; } = [];

    /// <summary>Further parts of the table. Their rules follow those of the built-in parts.</summary>
    public IReadOnlyList<INodeRules> Extensions { get; init; } = [];

    /// <summary>Whether the rules may send connections to 127.0.0.0/8 to the gateway device, which then needs <c>route_localnet</c>.</summary>
    public bool TranslatesLoopback => PortMappings.Count > 0 || Services is { HasLocalhostPorts: true };

    /// <summary>The built-in parts, which the properties above configure, and then the extensions.</summary>
    internal INodeRules[] Parts =>
    [
        new NodeRefusalRules(),
        new NodeEgressRules(),
        new NodeDatapathRules(),
        new NodeServiceRules(),
        new NodePortRules(),
        new NodeLoopbackRules(),
        .. Extensions,
    ];
}
