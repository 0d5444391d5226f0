using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Reconstructs, from a node's own journal, the cluster state that its running pods depend on. Used to rebuild a lost cluster store.</summary>
internal static class StateInUse
{
    public static PodCidr.State? PodCidrs(NodeParameters node, NodeState state)
    {
        if (Mesh(node, state) is not { } mesh || state.Bridge.Configured is not { } bridge)
            return null;
        var blocks = mesh.Joined.Values.SelectMany(member => member.PodCidrs).ToList();
        return new PodCidr().Initial with
        {
            Source = node.Options.PodCidrSource,
            ClusterCidrs = [.. bridge.PodCidrRanges.Select(range => new ClusterCidr(range, BlockPrefixLength(range)))],
            Assigned = mesh.Joined.Values.DistinctBy(m => m.NodeUid)
                .ToImmutableSortedDictionary(m => m.NodeUid, m => new PodCidr.Assignment(m.Node, m.NodeUid, m.PodCidrs), StringComparer.Ordinal),
        };

        int BlockPrefixLength(Cidr range) => blocks.Where(range.Contains).Select(block => block.PrefixLength)
            .FirstOrDefault(Math.Max(range.PrefixLength, range.IsV6 ? node.Options.NodePrefixLengthV6 : node.Options.NodePrefixLength));
    }

    /// <summary>The default network's mesh: its nodes with their VTEPs and pod CIDRs.</summary>
    /// <remarks>A tunnel with an explicit key leads to a node of another CNI plugin, which is not in the mesh.</remarks>
    public static VtepMesh.State? Mesh(NodeParameters node, NodeState state) =>
        Mesh(node, state, state.PodCidrs, state.Tunnels.Values.Where(t => t.Key is null));

    public static VtepMesh.State? Mesh(NodeParameters node, NodeState state, NetworkName network) =>
        Mesh(node, state, state.Networks.GetValueOrDefault(network)?.Blocks ?? [], state.NetworkTunnels.Values.Where(t => t.Network == network));

    public static VirtualNetworks.State? Networks(NodeParameters node, NodeState state)
    {
        var entity = new VirtualNetworks();
        var events = new List<IEvent>();
        foreach (var joined in state.Networks.Values)
        {
            var (name, pods) = (joined.Network, state.Ports.Where(p => p.Value.Request?.Virtual?.Network == joined.Network));
            if (Mesh(node, state, name) is not { } mesh)
                continue;
            // The journal does not say whether the network is restricted, and a guess must not open it.
            events.Add(new VirtualNetworkEvent.NetworkCreated(name, joined.Vni, IsVniChosen: true, joined.Subnets, joined.IsRouted, IsRestricted: true));
            // A /32 or /128 among a node's CIDRs is a single address that one of its pods has claimed, not a block.
            events.AddRange(mesh.Joined.Values
                .Select(m => new VirtualNetworkEvent.BlocksAllocated(name, m.Node, m.NodeUid, m.PodCidrs.RemoveAll(c => c.PrefixLength == c.Network.Width)))
                .Where(allocated => !allocated.Blocks.IsEmpty));
            events.AddRange(pods.SelectMany(pod => pod.Value.Request!.Virtual!.Claimed.Select(address =>
                new VirtualNetworkEvent.AddressClaimed(name, address, node.Options.NodeName, node.NodeUid, pod.Key))));
        }

        return events.Count == 0 ? null : events.Aggregate(entity.Initial, entity.Evolve);
    }

    private static VtepMesh.State? Mesh(NodeParameters node, NodeState state, ImmutableArray<Cidr> localCidrs, IEnumerable<TunnelEvent.TunnelOpened> tunnels)
    {
        if (localCidrs.IsEmpty)
            return null;
        var members = tunnels.Select(t => new MeshEvent.VtepJoined(t.Peer, t.PeerUid, t.Vteps, t.PodCidrs, 0, t.Addresses))
            .Append(new MeshEvent.VtepJoined(node.Options.NodeName, node.NodeUid, node.Vteps, localCidrs, 0));
        return members.Aggregate(new VtepMesh().Initial, new VtepMesh().Evolve);
    }
}
