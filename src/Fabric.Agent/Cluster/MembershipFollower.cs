using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Follows the cluster's membership, and notifies the agent's components of this node's membership status.</summary>
/// <remarks>All membership events are copied into the node's journal, so it can show any member's history without the cluster store.</remarks>
public sealed class MembershipFollower(
    NodeParameters node, MembershipStatus status, ClusterParticipant participant, JournalFormatUpgrader upgrader, ILogger<MembershipFollower> log)
    : StreamFollower<Membership.State>(new Membership(), Membership.Id(node.Options.ClusterName), FollowedStreams.Membership)
{
    protected override string? SubjectOf(IEvent e) =>
        e is MembershipEvent memberEvent && memberEvent.Node == node.Options.NodeName ? memberEvent.Node.Value : null;

    /// <summary>Logs failures and removals. Joins and restarts are only journalled: in a rollout, every node would log those of all others.</summary>
    protected override void OnEvent(IEvent e, Membership.State before)
    {
        switch (e)
        {
            case MembershipEvent.MemberUnreachable unreachable when unreachable.Node == node.Options.NodeName:
                log.LogWarning("the leader marked this node unreachable; check its connections to the cluster store and to other agents: {Reason}",
                    unreachable.Reason);
                break;
            case MembershipEvent.MemberUnreachable unreachable:
                log.LogWarning("node {Node} is unreachable; check that node and its agent: {Reason}", unreachable.Node, unreachable.Reason);
                break;
            case MembershipEvent.MemberUp or MembershipEvent.MemberRestarted
                when before.Members.GetValueOrDefault(((MembershipEvent)e).Node) is { State: MemberState.Unreachable } member:
                log.LogInformation("node {Node} is reachable again", member.Node);
                break;
            case MembershipEvent.MemberRemoved removed:
                log.LogInformation("node {Node} (uid {Uid}) was removed from the cluster: {Reason}", removed.Node, removed.NodeUid, removed.Reason);
                break;
            case MembershipEvent.SingletonMoved moved:
                log.LogInformation("node {Node} is the leader now", moved.Node);
                break;
        }
    }

    protected override Task OnStateAsync(Membership.State state)
    {
        if (state.Members.TryGetValue(node.Options.NodeName, out var member) && member.Uid == node.NodeUid)
        {
            status.MarkMember(member, CauseOf(node.Options.NodeName.Value));
            participant.SetNodeObjectUid(member.ObjectUid);
            participant.SetMemberState(member.State);
        }
        else if (state.Former.GetValueOrDefault(node.NodeUid) is { State: MemberState.Removed } former)
        {
            status.MarkRemoved(former, CauseOf(node.Options.NodeName.Value));
            participant.Rejoin(former.Incarnation);
        }
        upgrader.OnMembershipChanged(state);
        return Task.CompletedTask;
    }
}
