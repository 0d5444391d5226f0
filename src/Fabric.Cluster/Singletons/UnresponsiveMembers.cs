using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Measures how long members have been Unreachable or Down, with the leader's monotonic clock.</summary>
/// <remarks>A new leader counts from zero, because it trusts no other clock. So a removal may be late, but never early.</remarks>
public sealed class UnresponsiveMembers(TimeProvider time)
{
    private readonly SortedDictionary<NodeName, (string Uid, long Incarnation, long Since)> _since = [];

    /// <summary>Starts and stops the timers according to the members' states.</summary>
    public void Update(Membership.State members)
    {
        foreach (var member in members.Members.Values)
        {
            if (member.State is not (MemberState.Unreachable or MemberState.Down))
                _since.Remove(member.Node);
            else if (!_since.TryGetValue(member.Node, out var seen) || seen.Uid != member.Uid || seen.Incarnation != member.Incarnation)
                _since[member.Node] = (member.Uid, member.Incarnation, time.GetTimestamp());
        }
        foreach (var gone in _since.Keys.Where(n => !members.Members.ContainsKey(n)).ToList())
            _since.Remove(gone);
    }

    /// <summary>The members that have been Unreachable or Down for at least this long, and the time until the next one has.</summary>
    public (ImmutableArray<UnresponsiveMember> Due, TimeSpan? Next) FindTimedOut(TimeSpan duration)
    {
        var due = ImmutableArray.CreateBuilder<UnresponsiveMember>();
        TimeSpan? next = null;
        foreach (var (node, (uid, incarnation, since)) in _since)
        {
            var left = duration - time.GetElapsedTime(since);
            if (left <= TimeSpan.Zero)
                due.Add(new UnresponsiveMember(new NodeRef(node, uid), incarnation));
            else if (next is null || left < next)
                next = left;
        }
        return (due.ToImmutable(), next);
    }
}

/// <summary>An Unreachable or Down member. If it has a higher incarnation by now, it has restarted.</summary>
public sealed record UnresponsiveMember(NodeRef Node, long Incarnation);
