using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Follows the event stream of the cluster's virtual networks, and copies the relevant events into this node's journal.</summary>
public sealed class NetworksFollower(NodeParameters node)
    : StreamFollower<VirtualNetworks.State>(new VirtualNetworks(), VirtualNetworks.Id(node.Options.ClusterName),
        inUse: state => StateInUse.Networks(node, state))
{
    /// <summary>Raised after each change of the state.</summary>
    public event Action? Changed;

    // Copy only events about this node's own address blocks and single addresses, and those that concern all nodes. Other nodes' blocks arrive with their
    // tunnel endpoints.
    protected override bool IsRelevant(IEvent e) => e switch
    {
        VirtualNetworkEvent.BlocksAllocated allocated => allocated.NodeUid == node.NodeUid,
        VirtualNetworkEvent.BlocksReleased returned => returned.NodeUid == node.NodeUid,
        VirtualNetworkEvent.BlockQuarantineEnded or VirtualNetworkEvent.NamespaceKept => false,
        VirtualNetworkEvent.AddressClaimed claimed => claimed.NodeUid == node.NodeUid,
        VirtualNetworkEvent.ClaimReleased released => released.NodeUid == node.NodeUid,
        _ => true,
    };

    protected override string? SubjectOf(IEvent e) => e is VirtualNetworkEvent.NetworkCreated created ? created.Network.Value : null;

    protected override Task OnStateAsync(VirtualNetworks.State state)
    {
        Changed?.Invoke();
        return Task.CompletedTask;
    }
}
