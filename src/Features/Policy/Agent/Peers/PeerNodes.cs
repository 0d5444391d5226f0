using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>The cluster's nodes according to a node's journal.</summary>
public static class PeerNodes
{
    public static ImmutableArray<PeerNode> Of(NodeState state) =>
    [
        .. state.Bridge.Configured is { } bridge ? new[] { Of(bridge.Vteps, bridge.PodCidrs) with { LocalAddresses = bridge.NodeAddresses ?? [] } } : [],
        // Skip other plugins' nodes: the addresses that Fabric reserves for the host in a pod CIDR may belong to pods there.
        .. state.Tunnels.Values.Where(t => t.Key is null).Select(t => Of(t.Vteps.AddRange(t.Addresses ?? []), t.PodCidrs)),
    ];

    /// <summary>Describes how the nodes changed between two states; null if they did not.</summary>
    public static string? DescribeChange(NodeState before, NodeState after)
    {
        if (ReferenceEquals(before.Tunnels, after.Tunnels))
            return before.Bridge.Configured == after.Bridge.Configured ? null : "this node's addresses changed";
        var changed = after.Tunnels.Where(t => !ReferenceEquals(before.Tunnels.GetValueOrDefault(t.Key), t.Value)).Select(t => t.Key)
            .Concat(before.Tunnels.Keys.Where(peer => !after.Tunnels.ContainsKey(peer))).ToArray();
        return changed switch
        {
            [] => null,
            [var only] => $"Node {only} {(after.Tunnels.ContainsKey(only) ? before.Tunnels.ContainsKey(only) ? "changed" : "joined" : "left")}",
            [var first, ..] => $"Node {first} and {changed.Length - 1} more changed",
        };
    }

    private static PeerNode Of(ImmutableArray<IpAddress> addresses, ImmutableArray<Cidr> podCidrs) =>
        new(addresses, [.. podCidrs.Select(GatewayEndpoint.HostSourceOf)], [.. podCidrs.Select(GatewayEndpoint.GatewayOf)]);
}
