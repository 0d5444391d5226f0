using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Follows the cluster's membership, and notifies the agent's components of this node's membership status.</summary>
/// <remarks>All membership events are copied into the node's journal, so it can show any member's history without the cluster store.</remarks>
public sealed class MembershipFollower(NodeParameters node, MembershipStatus status, ClusterParticipant participant, JournalFormatUpgrader upgrader)
    : StreamFollower<Membership.State>(new Membership(), Membership.Id(node.Options.ClusterName), FollowedStreams.Membership)
{
    protected override string? SubjectOf(IEvent e) =>
        e is MembershipEvent memberEvent && memberEvent.Node == node.Options.NodeName ? memberEvent.Node.Value : null;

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
