using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Follows the cluster's membership, and passes this node's status on to its parts.</summary>
/// <remarks>All membership events are copied, so each node can show a member's history even without the store.</remarks>
public sealed class MembershipFollower(NodeParameters node, MembershipStatus standing, NodePart part, JournalLevel level)
    : StreamFollower<Membership.State>(new Membership(), Membership.Id(node.Options.ClusterName), FollowedStreams.Membership)
{
    protected override string? SubjectOf(IEvent e) =>
        e is MembershipEvent about && about.Node == node.Options.NodeName ? about.Node.Value : null;

    protected override Task ActAsync(Membership.State state)
    {
        if (state.Members.TryGetValue(node.Options.NodeName, out var member) && member.Uid == node.NodeUid)
        {
            standing.IsMember(member, CauseOf(node.Options.NodeName.Value));
            part.Belongs(member.ObjectUid);
            part.ListedAs(member.State);
        }
        else if (state.Former.GetValueOrDefault(node.NodeUid) is { State: MemberState.Removed } former)
        {
            standing.Removed(former, CauseOf(node.Options.NodeName.Value));
            part.Rejoin(former.Incarnation);
        }
        level.Follow(state);
        return Task.CompletedTask;
    }
}
