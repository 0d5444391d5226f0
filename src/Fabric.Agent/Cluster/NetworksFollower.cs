using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Knows the cluster's virtual networks.</summary>
public sealed class NetworksFollower(NodeParameters node)
    : StreamFollower<VirtualNetworks.State>(new VirtualNetworks(), VirtualNetworks.Id(node.Options.ClusterName))
{
    /// <summary>Raised after each change of the state.</summary>
    public event Action? Changed;

    // Copy only events about this node's own holdings, and those that concern all nodes. What other nodes hold is known from the mesh.
    protected override bool Concerns(IEvent e) => e switch
    {
        VirtualNetworkEvent.BlocksTaken taken => taken.NodeUid == node.NodeUid,
        VirtualNetworkEvent.BlocksReturned returned => returned.NodeUid == node.NodeUid,
        VirtualNetworkEvent.BlocksRested => false,
        VirtualNetworkEvent.AddressClaimed claimed => claimed.NodeUid == node.NodeUid,
        VirtualNetworkEvent.ClaimReleased released => released.NodeUid == node.NodeUid,
        _ => true,
    };

    protected override string? SubjectOf(IEvent e) => e is VirtualNetworkEvent.NetworkCreated created ? created.Network.Value : null;

    // NetworkReconciler looks by itself, because most of its work follows from this node's pods.
    protected override Task ActAsync(VirtualNetworks.State state)
    {
        Changed?.Invoke();
        return Task.CompletedTask;
    }
}
