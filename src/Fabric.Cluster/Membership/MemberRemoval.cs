using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.Membership;

namespace Fabric.Cluster;

/// <summary>Drains and removes members: for an operator, after a timeout, or because the Node object is gone.</summary>
internal static class MemberRemoval
{
    public static Decision Drain(State state, Command.Drain drain, DateTimeOffset at)
    {
        if (!state.Members.TryGetValue(drain.Node, out var member))
            return RejectUnknownNode(state, drain.Node, null);
        if (member.IsDrained == drain.IsDrained)
            return Decision.AcceptAndReply(new Reply.Done());
        var drained = new MembershipEvent.MemberDrained(member.Node, member.Uid, drain.IsDrained, drain.Reason, at);
        return (member.State, drain.IsDrained) switch
        {
            (MemberState.Up, true) => Decision.AcceptAndReply(new Reply.Done(), drained,
                new MembershipEvent.MemberLeaving(member.Node, member.Incarnation, "it is drained", at)),
            (MemberState.Leaving, false) => Decision.AcceptAndReply(new Reply.Done(), drained,
                new MembershipEvent.MemberUp(member.Node, member.Incarnation, "it is no longer drained", at)),
            // In other states the next observation of the lease decides.
            _ => Decision.AcceptAndReply(new Reply.Done(), drained),
        };
    }

    public static Decision Remove(State state, Command.Remove remove, DateTimeOffset at)
    {
        var member = state.Members.GetValueOrDefault(remove.Node) is { } present && (remove.Uid ?? present.Uid) == present.Uid
            ? present
            : null;
        var former = state.Former.Values.Where(f => f.Node == remove.Node && (remove.Uid ?? f.Uid) == f.Uid).ToList();
        if (member is null && former.Count == 0)
            return RejectUnknownNode(state, remove.Node, remove.Uid);
        if (member is { State: not (MemberState.Unreachable or MemberState.Down) } && !remove.IsForced)
            return Decision.Reject(RejectionCode.NodeUp, StillUpMessage(member, former));
        var events = ImmutableArray.CreateBuilder<IEvent>();
        var freed = ImmutableArray.CreateBuilder<NodeRef>();
        if (member is not null)
        {
            events.Add(new MembershipEvent.MemberRemoved(
                member.Node, member.Uid, LastIncarnation(member.Uid, member.Incarnation), FreesCidrs: true, remove.Reason, at));
            freed.Add(member.Ref);
        }
        foreach (var removed in former)
        {
            if (!removed.FreesCidrs)
                events.Add(new MembershipEvent.MemberRemoved(
                    removed.Node, removed.Uid, LastIncarnation(removed.Uid, removed.Incarnation), FreesCidrs: true, remove.Reason, at));
            freed.Add(removed.Ref);
        }
        return new Decision.Accepted(events.ToImmutable(), new Reply.Removed(freed.ToImmutable()));

        long LastIncarnation(string uid, long known) => remove.Lease is { } lease && lease.Uid == uid ? Math.Max(known, lease.Incarnation) : known;
    }

    public static Decision RemoveUnresponsive(State state, Command.RemoveUnresponsive command, DateTimeOffset at)
    {
        var events = ImmutableArray.CreateBuilder<IEvent>();
        foreach (var (node, incarnation) in command.Members.Distinct().Take(MaxEventsPerCommit))
        {
            // Skip members that have come back meanwhile.
            if (state.Members.TryGetValue(node.Node, out var member) && member.Uid == node.Uid && member.Incarnation == incarnation
                && member.State is (MemberState.Unreachable or MemberState.Down))
                events.Add(new MembershipEvent.MemberRemoved(member.Node, member.Uid, incarnation, FreesCidrs: false, command.Reason, at));
        }
        return new Decision.Accepted(events.ToImmutable(), new Reply.Done());
    }

    public static Decision RemoveDeleted(State state, Command.RemoveDeleted deleted, DateTimeOffset at)
    {
        var members = state.Members.Values.Where(m => deleted.ObjectUids.Contains(m.ObjectUid ?? ""))
            .Select(m => (m.Ref, m.Incarnation));
        var former = state.Former.Values.Where(f => !f.FreesCidrs && deleted.ObjectUids.Contains(f.ObjectUid ?? ""))
            .Select(f => (f.Ref, f.Incarnation));
        return new Decision.Accepted(
            [
                .. members.Concat(former).Take(MaxEventsPerCommit).Select(removed => new MembershipEvent.MemberRemoved(
                    removed.Ref.Node, removed.Ref.Uid, removed.Incarnation, FreesCidrs: true, deleted.Reason, at)),
            ], new Reply.Done());
    }

    private static string StillUpMessage(Member member, List<FormerMember> former)
    {
        var text = $"node {member.Node} (uid {member.Uid}) is {member.State.ToString().ToLowerInvariant()}: its agent runs. "
            + "Stop the agent first, or force the removal; a running agent rejoins once it notices the removal";
        var uidsWithCidrs = former.Where(f => !f.FreesCidrs).Select(f => f.Uid).ToList();
        return uidsWithCidrs.Count == 0 ? text : $"{text}. Earlier nodes of this name can be removed by uid: {string.Join(", ", uidsWithCidrs)}";
    }

    private static Decision RejectUnknownNode(State state, NodeName node, string? uid)
    {
        var uids = state.Members.Values.Select(m => m.Ref).Concat(state.Former.Values.Select(f => f.Ref)).Where(n => n.Node == node).Select(n => n.Uid);
        if (uid is not null && string.Join(", ", uids.Distinct()) is { Length: > 0 } known)
            return Decision.Reject(RejectionCode.UnknownNode, $"the cluster has no node {node} with uid {uid}; give one of its uids in full: {known}");
        var memberNames = state.Members.IsEmpty ? "there is none" : Abbreviate([.. state.Members.Keys.Select(n => n.Value)]);
        return Decision.Reject(RejectionCode.UnknownNode,
            $"the cluster has no node {node}{(uid is null ? "" : $" with uid {uid}")}; its members: {memberNames}");
    }
}
