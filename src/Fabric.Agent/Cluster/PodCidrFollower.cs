using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Passes this node's pod CIDRs (blocks) and the cluster's CIDRs to the reconciler.</summary>
/// <param name="onConfirmed">Called once the cluster's pod CIDR stream has been read to its end and the node has applied its pod CIDRs.</param>
public sealed class PodCidrFollower(
    NodeParameters node, PodCidrReconciler reconciler, MembershipStatus membership, Action onConfirmed, ILogger<PodCidrFollower> log)
    : StreamFollower<PodCidr.State>(new PodCidr(), PodCidr.Id(node.Options.ClusterName), inUse: state => StateInUse.PodCidrs(node, state))
{
    private (ImmutableArray<Cidr> Node, ImmutableArray<Cidr> Cluster)? _applied;

    /// <summary>CIDRs in this node's options that the cluster does not have. The cluster's CIDRs take precedence, so this is only reported, once.</summary>
    public ImmutableArray<Cidr> UnusedCidrs { get; private set; } = [];

    // Copy to the node's journal only events about its own blocks or about all nodes. Other nodes' blocks come from the tunnel mesh's stream.
    protected override bool IsRelevant(IEvent e) => e switch
    {
        PodCidrEvent.PodCidrAssigned assigned => assigned.NodeUid == node.NodeUid,
        PodCidrEvent.PodCidrFreed freed => freed.NodeUid == node.NodeUid,
        _ => true,
    };

    protected override string? SubjectOf(IEvent e) =>
        e is PodCidrEvent.PodCidrAssigned or PodCidrEvent.PodCidrFreed ? node.NodeUid : null;

    protected override async Task OnStateAsync(PodCidr.State state)
    {
        membership.PodCidrSource = state.Source ?? membership.PodCidrSource;
        var nodeCidrs = state.CidrsOf(node.NodeUid);
        ImmutableArray<Cidr> cluster = [.. state.ClusterCidrs.Select(c => c.Cidr)];
        var isFirst = _applied is null or { Node.IsEmpty: true };
        if (_applied is not { } applied || !applied.Node.SequenceEqual(nodeCidrs) || !applied.Cluster.SequenceEqual(cluster))
        {
            var cause = _applied is { } before && before.Node.SequenceEqual(nodeCidrs) ? CauseOf() : CauseOf(node.NodeUid);
            _applied = (nodeCidrs, cluster);
            // A new cluster's CIDRs arrive one by one, all before the first block is assigned. Don't report one as unused while it may still arrive.
            if (!nodeCidrs.IsEmpty || !UnusedCidrs.IsEmpty || cluster.Except(node.Options.ClusterCidrs).Any())
                ReportUnusedCidrs(cluster);
            if (!cluster.IsEmpty)
                reconciler.ClusterCidrs = cluster;
            await (nodeCidrs.IsEmpty
                ? reconciler.WithdrawAsync("the cluster has assigned no pod CIDR to this node", cause)
                : reconciler.AdoptAsync(nodeCidrs, CorrelationId.None, cause));
        }
        // Confirm only after the pod CIDRs are applied. Before that, an ADD would get an address of the old block.
        if (isFirst && !nodeCidrs.IsEmpty)
            onConfirmed();
    }

    private void ReportUnusedCidrs(ImmutableArray<Cidr> cluster)
    {
        ImmutableArray<Cidr> unused = cluster.IsEmpty ? [] : [.. node.Options.ClusterCidrs.Where(c => !cluster.Contains(c))];
        if (!unused.SequenceEqual(UnusedCidrs) && !unused.IsEmpty)
        {
            log.LogWarning("--cluster-cidr {Cidrs} is not among the cluster's CIDRs ({ClusterCidrs}): add it with fabric cidr add",
                string.Join(", ", unused), string.Join(", ", cluster));
        }
        UnusedCidrs = unused;
    }
}
