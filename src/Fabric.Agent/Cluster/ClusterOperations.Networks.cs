using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>The virtual networks, for operators and for this node's own pods.</summary>
/// <remarks>
/// The operations that the node uses itself answer with <see cref="VirtualNetworks.Reply"/>, and may be repeated. Unavailable means that the cluster store does
/// not answer, and that the operation may have taken effect.
/// </remarks>
public sealed partial class ClusterOperations
{
    private NodeRef Self => new(node.Options.NodeName, node.NodeUid);

    public async Task<OperationOutcome> CreateNetworkAsync(
        NetworkName network, Vni? vni, ImmutableArray<NetworkSubnet> subnets, bool isRouted, CancellationToken cancellationToken)
    {
        var create = new VirtualNetworks.Command.Create(network, vni, subnets, node.Options.Vni, [node.Network],
            isRouted ? NetworkRouting.Routed : NetworkRouting.Isolated);
        return await AskNetworksAsync(create, cancellationToken) switch
        {
            AskResult.Replied { Reply: VirtualNetworks.Reply.Created created } => new OperationOutcome.Done(
                $"network {network} has VNI {created.Vni} and {string.Join(", ", subnets.Select(s => s.Cidr))}{(isRouted ? ", and is routed" : "")}"),
            var result => ToFailure(result),
        };
    }

    public async Task<OperationOutcome> DeleteNetworkAsync(NetworkName network, CancellationToken cancellationToken) =>
        await AskNetworksAsync(new VirtualNetworks.Command.Delete(network), cancellationToken) is not AskResult.Replied and var result
            ? ToFailure(result)
            : new OperationOutcome.Done($"network {network} is deleted");

    public Task<AskResult> ReadNetworkAsync(NetworkName network, CancellationToken cancellationToken) =>
        AskNetworksAsync(new VirtualNetworks.Command.Read(network), cancellationToken);

    /// <summary>Allocates this node's blocks, the parts of the network's subnets that it assigns to its pods.</summary>
    /// <param name="extraIsV6">Requests an extra block: true for IPv6, false for IPv4, null for none.</param>
    /// <param name="mayBeReleasing">Whether an earlier request to release blocks may still be in flight.</param>
    /// <returns><see cref="VirtualNetworks.Reply.NodeBlocksAllocated"/>; rejected as <c>unknown-network</c> or <c>blocks-exhausted</c>.</returns>
    public Task<AskResult> AllocateBlocksAsync(
        NetworkName network, ImmutableArray<Cidr> inUse, bool? extraIsV6, bool mayBeReleasing, CancellationToken cancellationToken) =>
        AskNetworksAsync(
            new VirtualNetworks.Command.AllocateBlocks(network, Self, mayBeReleasing) { InUse = inUse, ExtraBlockIsV6 = extraIsV6 }, cancellationToken);

    /// <summary>Releases this node's blocks. Call it only once a synced event in this node's journal records that they are no longer used here.</summary>
    public Task<AskResult> ReleaseBlocksAsync(NetworkName network, ImmutableArray<Cidr>? onlyBlocks, string reason, CancellationToken cancellationToken) =>
        AskNetworksAsync(new VirtualNetworks.Command.ReleaseNodeBlocks(network, Self, reason, onlyBlocks), cancellationToken);

    public Task<AskResult> ClaimAsync(
        NetworkName network, AttachmentId attachment, IpAddress address, CancellationToken cancellationToken) =>
        AskNetworksAsync(new VirtualNetworks.Command.ClaimAddress(network, Self, attachment, address), cancellationToken);

    public Task<AskResult> ReleaseClaimAsync(
        NetworkName network, AttachmentId attachment, IpAddress address, string reason, CancellationToken cancellationToken) =>
        AskNetworksAsync(new VirtualNetworks.Command.ReleaseClaim(network, Self, attachment, address, reason), cancellationToken);

    public Task<AskResult> KeepNamespaceAsync(NetworkName network, string ns, CancellationToken cancellationToken) =>
        AskNetworksAsync(new VirtualNetworks.Command.KeepNamespace(network, ns), cancellationToken);

    private async Task<AskResult> AskNetworksAsync(VirtualNetworks.Command command, CancellationToken cancellationToken)
    {
        if (getCluster() is not { } cluster)
            return new AskResult.Unavailable(NotJoined().Reason);
        return await RefreshMembersAsync(cluster.Entities, cancellationToken)
            ?? await cluster.Entities.Get(VirtualNetworks.Stream).AskAsync(command, cancellationToken);
    }
}
