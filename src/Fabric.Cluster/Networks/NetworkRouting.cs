namespace Fabric.Cluster;

/// <summary>What a new virtual network is to have to do with the cluster's router, which joins all routed networks.</summary>
public enum NetworkRouting
{
    /// <summary>The network leads nowhere but to its own pods.</summary>
    Isolated,

    /// <summary>The network is routed, or there is none: its subnets must not overlap another routed network's.</summary>
    Routed,

    /// <summary>The network is routed, or isolated if its subnets overlap another routed network's.</summary>
    RoutedIfDisjoint,
}
