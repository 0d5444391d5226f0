using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>This node's status in the cluster: member, removed or drained. The node's journal keeps it, so it is known without the store.</summary>
/// <remarks>Lives on the event loop. It also reflects changes that could not be journalled yet.</remarks>
public sealed class MembershipStatus(NodeParameters node, IEntityHost host, NodeProjection projection, TimeProvider time)
{
    private bool? _isRemoved;
    private bool? _isDrained;
    private string? _reason;

    /// <summary>Why this node is not a member; null if it is.</summary>
    public string? RemovalReason => (_isRemoved ?? projection.State.Removal is not null) ? _reason ?? projection.State.Removal?.Reason : null;

    /// <summary>The pod CIDRs that this node is to use; null until they are known. They are journalled shortly after being set.</summary>
    public ImmutableArray<Cidr>? AssignedCidrs { get; set; }

    /// <summary>Where the cluster's pod CIDRs come from. The stored setting takes precedence over this node's option.</summary>
    public string PodCidrSource { get; set; } = node.Options.PodCidrSource;

    /// <summary>Why this node can't join the cluster yet; null if it waits for no other node's lease.</summary>
    public string? JoinDelay { get; set; }

    public bool IsDrained => _isDrained ?? projection.State.IsDrained;

    public void MarkRemoved(FormerMember former, Causation? cause)
    {
        var wasMember = RemovalReason is null;
        (_isRemoved, _reason) = (true, former.Reason);
        if (wasMember)
            Record(new NodeEvent.RemovedFromCluster(former.Reason, time.GetUtcNow()), cause);
    }

    public void MarkMember(Member member, Causation? cause)
    {
        var wasRemoved = RemovalReason is not null;
        (_isRemoved, _reason) = (false, null);
        if (wasRemoved)
            Record(new NodeEvent.RejoinedCluster(member.Incarnation), cause);
        var wasDrained = IsDrained;
        _isDrained = member.IsDrained;
        if (wasDrained != member.IsDrained)
            Record(new NodeEvent.DrainChanged(member.IsDrained), cause);
    }

    private void Record(NodeEvent e, Causation? cause) =>
        host.Tell(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(e), CorrelationId.None, cause);
}
