using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Follows the cluster's membership, and passes this node's status on to its parts.</summary>
/// <remarks>All membership events are copied, so each node can show a member's history even without the store.</remarks>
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
