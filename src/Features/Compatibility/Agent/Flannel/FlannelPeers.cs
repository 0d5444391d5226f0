using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Linux.Route;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Tunnels to the nodes that still run flannel.</summary>
/// <remarks>
/// Those nodes need no change. A migrated Node keeps flannel's annotations, so flannel still sends packets for its pods to its address. They are addressed
/// to the MAC of its former flannel device, but Fabric's bridge accepts any destination MAC from a tunnel.
/// </remarks>
internal sealed class FlannelPeers(
    IKubernetesApi api, NodeParameters node, NodeProjection projection, IEntityHost host, TimeProvider time, ILogger<FlannelPeers> log)
    : IAgentPart
{
    /// <summary>Refuses leftover flannel devices: they would occupy the overlay port, and their routes are more specific than Fabric's.</summary>
    /// <exception cref="AgentException">The devices still exist on this host.</exception>
    public static void ThrowIfDevicesRemain()
    {
        using var netlink = RouteNetlink.Open();
        string[] deleteCommands =
        [
            .. netlink.ListLinks()
                .Where(link => link is { Kind: "bridge", Name: "cni0" } || link.Kind == "vxlan" && link.Name.StartsWith("flannel", StringComparison.Ordinal))
                .Select(link => $"ip link delete {link.Name}"),
        ];
        if (deleteCommands.Length > 0)
            throw new AgentException($"flannel's devices are still on this node. Drain it, stop flannel on it, and run: {string.Join("; ", deleteCommands)}");
    }

    public Task RunAsync(CancellationToken cancellationToken) =>
        new ForeignTunnels(FlannelNode.Plugin, "its Node no longer has flannel's annotations", projection, host, log).RunAsync(
            new Informer<NodeObject, ForeignPeer>(api, NodeObject.Resource, ObjectQuery.All, Read, time, log), cancellationToken);

    private ForeignPeer Read(NodeObject peer)
    {
        try
        {
            var tunnel = FlannelNode.TunnelTo(peer, node.Options.ClusterCidrs);
            if (peer.Metadata.Name != node.Options.NodeName.Value)
                return new ForeignPeer(tunnel);
            if (tunnel is null)
                return new ForeignPeer(null, "this Node has no annotations of flannel, so nodes that still run flannel can't reach its pods");
            return new ForeignPeer(null, tunnel.Vteps.All(node.Vteps.Contains)
                ? null
                : $"nodes that still run flannel send this node's packets to {string.Join(',', tunnel.Vteps)}, but its underlay address is "
                    + $"{string.Join(',', node.Vteps)}: set the kubelet's --node-ip or the agent's --underlay-address to the former");
        }
        catch (FormatException e)
        {
            return new ForeignPeer(null, $"node {peer.Metadata.Name} can't be reached through flannel's overlay: {e.Message}");
        }
    }
}

/// <summary>Prevents startup on a node that still has flannel's devices.</summary>
internal sealed class FlannelStartStep : IStartStep
{
    public Task<Action<NodeOptions>?> ResolveOptionsAsync(StartContext start, CancellationToken cancellationToken) =>
        Task.FromResult<Action<NodeOptions>?>(start.Raw.Text("flannel-peers") == "on" ? _ => FlannelPeers.ThrowIfDevicesRemain() : null);
}
