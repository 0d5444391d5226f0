using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Computes a feature's host configuration from a state whose bridge is configured. It must be cheap: it runs on every state change.</summary>
public delegate IHostSetup HostSetupFactory(NodeState state);

/// <summary>A feature's configuration of the host network: nftables rules, routes, devices and sysctls.</summary>
/// <remarks>An immutable value, which is applied off the event loop: when it no longer equals the last one, when the host changes, and once a minute.</remarks>
public interface IHostSetup
{
    /// <summary>Destinations that the host routes to the gateway device.</summary>
    IEnumerable<Cidr> GatewayRoutes => [];

    /// <summary>Whether the feature routes the cluster CIDRs to the gateway by a table of its own. The main table then has no such route.</summary>
    bool RoutesPods => false;

    /// <summary>Adds the feature's rules to the node's table, which is replaced in one transaction.</summary>
    NodeRulesetSpec AddRules(NodeRulesetSpec spec);

    /// <summary>Reconciles the rest of the configuration, including removals. Called after the gateway's routes and the nft table are written.</summary>
    /// <param name="previous">The feature's last setup that this agent has applied; null at first.</param>
    void Apply(HostNetwork host, IHostSetup? previous);
}

/// <summary>The host's network namespace during one reconciliation pass.</summary>
/// <param name="PreviousRoutes">The destinations that were routed to the gateway device before the pass, perhaps by an earlier agent.</param>
/// <param name="Changes">Receives a sentence for each change.</param>
public sealed record HostNetwork(RouteNetlink Netlink, HostConnections Connections, GatewaySysctls Sysctls, OwnedTables Tables,
    ImmutableArray<Cidr> PreviousRoutes, ImmutableArray<string>.Builder Changes)
{
    /// <inheritdoc cref="GatewayRequest.Bypassed"/>
    public ImmutableArray<IpAddress> Bypassed { get; init; } = [];
}
