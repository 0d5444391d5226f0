using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Sends the commands of operators and of this node to the cluster's entities.</summary>
/// <remarks>
/// It needs no lease: optimistic concurrency resolves conflicts with the leader's writes. The leader watches these streams and carries out the follow-up work
/// of a command.
/// </remarks>
/// <param name="getCluster">The store, and this node's own actors for the cluster's entities; null before the node has joined.</param>
public sealed partial class ClusterOperations(
    NodeParameters node, Func<(IClusterStore Store, ClusterEntities Entities)?> getCluster, Func<string?> storeFault)
    : IClusterOperations
{
    /// <summary>The ranges that a new cluster CIDR must not overlap.</summary>
    public Func<IEnumerable<UsedRange>> UsedRanges { get; init; } = () => [];

    /// <summary>Further such ranges, which are read from the store.</summary>
    public IEnumerable<RangeOwnerFactory> RangeOwners { get; init; } = [];

    private string ByOperator => $"by the operator, on node {node.Options.NodeName}";

    public async Task<OperationOutcome> DrainAsync(NodeName name, bool isDrained, CancellationToken cancellationToken)
    {
        if (getCluster() is not { } cluster)
            return NotJoined();
        var drain = new Membership.Command.Drain(name, isDrained, ByOperator);
        return await cluster.Entities.Membership.AskAsync(drain, cancellationToken) is not AskResult.Replied and var result
            ? ToFailure(result)
            : new OperationOutcome.Done(isDrained
                ? $"node {name} takes no new pods. Once its pods are gone, stop its agent to remove it from the cluster"
                : $"node {name} takes pods again");
    }

    public async Task<OperationOutcome> RemoveAsync(NodeName name, string? uid, bool isForced, CancellationToken cancellationToken)
    {
        if (getCluster() is not { } cluster)
            return NotJoined();
        NodeLeaseRecord? lease;
        try
        {
            var leases = await cluster.Store.ReadLeasesAsync(NodeLeaseRecord.LeaseName(name), cancellationToken);
            // The names of other leases may begin with this one.
            lease = leases.FirstOrDefault(l => l.Name == NodeLeaseRecord.LeaseName(name)) is { } found
                ? NodeLeaseRecord.TryDecode(found.Value.Span)
                : null;
        }
        catch (JournalException e)
        {
            return new OperationOutcome.Unavailable(e.Message);
        }
        var remove = new Membership.Command.Remove(name, uid, isForced, ByOperator, lease);
        var entities = cluster.Entities;
        var result = await entities.Membership.AskAsync(remove, cancellationToken);
        if (result is not AskResult.Replied { Reply: Membership.Reply.Removed removed })
            return ToFailure(result);
        result = await entities.PodCidr.AskAsync(new PodCidr.Command.Free(removed.Nodes, $"removed {ByOperator}"), cancellationToken);
        // If freeing fails, the removal stays in effect, and the leader later frees the pod CIDRs that the removed nodes still hold.
        if (result is not AskResult.Replied { Reply: PodCidr.Reply.Freed { Cidrs: var freed } })
            return ToFailure(result);
        var networks = await entities.Get(VirtualNetworks.Stream).AskAsync(
            new VirtualNetworks.Command.FreeNodes(removed.Nodes, $"removed {ByOperator}"), cancellationToken);
        if (networks is not AskResult.Replied)
            return ToFailure(networks);
        return new OperationOutcome.Done($"node {name} is removed ({string.Join(", ", removed.Nodes.Select(n => n.Uid))}); "
            + (freed.IsEmpty ? "nothing was left to free" : $"{string.Join(", ", freed)} is quarantined for {node.Options.Quarantine:g}"));
    }

    public async Task<OperationOutcome> FinalizeUpgradeAsync(CancellationToken cancellationToken)
    {
        if (getCluster() is not { } cluster)
            return NotJoined();
        var finalize = new Membership.Command.FinalizeUpgrade(node.Options.NodeName, node.Streams.Catalog.Level, ByOperator);
        return await cluster.Entities.Membership.AskAsync(finalize, cancellationToken) is not AskResult.Replied and var result
            ? ToFailure(result)
            : new OperationOutcome.Done("the upgrade is final; agents of earlier releases can no longer join");
    }

    public async Task<OperationOutcome> AddCidrAsync(ClusterCidr range, CancellationToken cancellationToken)
    {
        if (getCluster() is not { } cluster)
            return NotJoined();
        var usedRanges = UsedRanges().ToList();
        foreach (var owner in RangeOwners.Select(create => create(cluster.Entities)))
        {
            if (await owner.Entity.RefreshAsync(cancellationToken) is not AskResult.Replied and var failure)
                return ToFailure(failure);
            usedRanges.AddRange(owner.Ranges);
        }
        if (usedRanges.Find(other => other.Range.Overlaps(range.Cidr)) is { } used)
            return new OperationOutcome.Refused(RejectionCode.ClusterCidrInvalid, $"{range.Cidr} overlaps {used}: choose another range");
        var result = await RefreshMembersAsync(cluster.Entities, cancellationToken)
            ?? await cluster.Entities.PodCidr.AskAsync(new PodCidr.Command.Add(range), cancellationToken);
        return result is AskResult.Replied ? new OperationOutcome.Done($"{range} is a cluster CIDR") : ToFailure(result);
    }

    /// <summary>
    /// Rereads the membership before a command to another entity, which may write only event formats that every member's release can read.
    /// This node's cached membership may lack a member that has just joined.
    /// </summary>
    /// <returns>Why the membership can't be read, or null. An agent too old for the newest events uses its last known members.</returns>
    private static async Task<AskResult?> RefreshMembersAsync(ClusterEntities entities, CancellationToken cancellationToken) =>
        await entities.Membership.RefreshAsync(cancellationToken) is AskResult.Unavailable { NeedsNewerVersion: false } fault ? fault : null;

    private OperationOutcome.Unavailable NotJoined() => new(
        $"this node has not joined the cluster{(storeFault() is { } fault ? $"; the cluster store: {fault}" : "")}");

    private static OperationOutcome ToFailure(AskResult result) => result switch
    {
        AskResult.Rejected { Reason: var reason } => new OperationOutcome.Refused(reason.Code, reason.Message),
        AskResult.Unavailable unavailable => new OperationOutcome.Unavailable(unavailable.Reason),
        _ => throw new InvariantBrokenException($"unexpected answer {result}"),
    };
}
