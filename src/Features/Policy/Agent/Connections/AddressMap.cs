using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Determines from the node state whether an address belongs to a node or a pod, and on which node. Immutable.</summary>
public sealed class AddressMap
{
    private readonly NodeState _state;
    private readonly Dictionary<IpAddress, NodeName> _nodes = [];
    private readonly Dictionary<(NetworkName? Network, Cidr Block), NodeName> _blocks = [];
    private readonly ImmutableArray<int> _prefixLengths;

    private AddressMap(NodeState state)
    {
        _state = state;
        foreach (var tunnel in state.Tunnels.Values.Concat(state.NetworkTunnels.Values))
            Add(tunnel.Peer, tunnel.Network, tunnel.PodCidrs, tunnel.Vteps.AddRange(tunnel.Addresses ?? []));
        if (state is { Agent: { Node: var self }, Bridge.Configured: { } bridge })
        {
            Add(self, null, bridge.PodCidrs, LocalNodeAddresses.Of(bridge));
            foreach (var network in state.Networks.Values)
                Add(self, network.Network, network.Blocks, []);
        }
        _prefixLengths = [.. _blocks.Keys.Select(key => key.Block.PrefixLength).Distinct().OrderDescending()];
    }

    /// <param name="earlier">Returned if it is still valid.</param>
    public static AddressMap Of(NodeState state, AddressMap? earlier) => earlier?._state is { } old
        && ReferenceEquals(old.Tunnels, state.Tunnels) && ReferenceEquals(old.NetworkTunnels, state.NetworkTunnels) && old.Prefixes == state.Prefixes
        && ReferenceEquals(old.Networks, state.Networks) && ReferenceEquals(old.Bridge.Configured, state.Bridge.Configured) ? earlier : new AddressMap(state);

    /// <param name="network">Null for the default network.</param>
    /// <returns>The endpoint, without a pod name.</returns>
    public TrafficEnd Find(NetworkName? network, IpAddress address)
    {
        if (network is null && _nodes.TryGetValue(address, out var node))
            return new TrafficEnd(address, TrafficEndKind.Node, node);
        if (network is null && _state.Prefixes.Find(address) is { } route)
            return new TrafficEnd(address, TrafficEndKind.Pod, route.Node);
        foreach (var length in _prefixLengths)
        {
            if (length <= address.Width && _blocks.TryGetValue((network, new Cidr(address, length)), out node))
                return new TrafficEnd(address, TrafficEndKind.Pod, node);
        }
        return new TrafficEnd(address, TrafficEndKind.External);
    }

    private void Add(NodeName node, NetworkName? network, ImmutableArray<Cidr> blocks, IEnumerable<IpAddress> addresses)
    {
        foreach (var block in blocks)
            _blocks[(network, block)] = node;
        if (network is not null)
            return;
        foreach (var address in addresses.Concat(GatewayLayout.Addresses([.. blocks.Where(b => b.Size > 2)]).Select(a => a.Value)))
            _nodes[address] = node;
    }
}
