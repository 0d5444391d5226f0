using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.Membership;

namespace Fabric.Cluster;

/// <summary>Derives membership events from the observed node leases.</summary>
internal static class MemberTransitions
{
    public static Decision Observe(Membership entity, State state, ImmutableArray<LeaseObservation> leases, DateTimeOffset at)
    {
        var events = ImmutableArray.CreateBuilder<IEvent>();
        if (ClusterUpgrade.FinalizeAtOnce(state, leases, at) is { } finalized)
        {
            events.Add(finalized);
            state = entity.Evolve(state, finalized);
        }

        var observed = new SortedDictionary<NodeName, LeaseObservation>();
        foreach (var observation in leases)
            observed[observation.Lease.Node] = observation;
        var names = new SortedSet<NodeName>(state.Members.Keys);
        names.UnionWith(observed.Keys);
        var byUid = new SortedDictionary<string, Member>(StringComparer.Ordinal);
        foreach (var member in state.Members.Values)
            byUid[member.Uid] = member;
        // One node's change can enable another's, for example by freeing a uid. So repeat until there is no new event.
        for (var previousCount = -1; previousCount != events.Count;)
        {
            previousCount = events.Count;
            foreach (var name in names)
            {
                var before = events.Count;
                var member = state.Members.GetValueOrDefault(name);
                if (observed.TryGetValue(name, out var observation))
                    ObserveLease(state, member, observation, observed, byUid, events, at);
                else if (member is not null)
                    ObserveMissingLease(member, events, at);
                if (events.Count > MaxEventsPerCommit)
                {
                    events.RemoveRange(before, events.Count - before);
                    return new Decision.Accepted(events.ToImmutable(), new Reply.Observed(Complete: false));
                }
                for (var i = before; i < events.Count; i++)
                    state = entity.Evolve(state, events[i]);
                if (events.Count > before)
                    UpdateIndex(byUid, state, events.Skip(before));
            }
        }
        return new Decision.Accepted(events.ToImmutable(), new Reply.Observed(Complete: true));
    }

    /// <summary>Updates the index by uid without going through all members again.</summary>
    private static void UpdateIndex(SortedDictionary<string, Member> byUid, State state, IEnumerable<IEvent> events)
    {
        foreach (var node in events.Cast<MembershipEvent>().Select(e => e.Node).Distinct())
        {
            foreach (var uid in byUid.Where(entry => entry.Value.Node == node).Select(entry => entry.Key).ToList())
                byUid.Remove(uid);
            if (state.Members.TryGetValue(node, out var member))
                byUid[member.Uid] = member;
        }
    }

    private static void ObserveLease(State state, Member? member, LeaseObservation observation, SortedDictionary<NodeName, LeaseObservation> observed,
        SortedDictionary<string, Member> byUid, ImmutableArray<IEvent>.Builder events, DateTimeOffset at)
    {
        var lease = observation.Lease;
        if (lease.EventLevel < state.EventLevel)
        {
            ClusterUpgrade.RejectOutdatedAgent(member, lease, events, at);
            return;
        }
        var other = byUid.GetValueOrDefault(lease.Uid) is { } holder && holder.Node != lease.Node ? holder : null;
        if (member?.Uid == lease.Uid && other is null)
        {
            if (lease.Incarnation >= member.Incarnation)
                UpdateMember(member, observation, events, at);
            return;
        }
        // The node is not a member yet. It can't join with a lease that has expired or records a shutdown.
        if (observation.Liveness == LeaseLiveness.Expired || lease.State != NodeLeaseState.Up)
            return;
        // A removed node keeps renewing its lease until it learns of the removal. It may rejoin only with a higher incarnation (its count of starts).
        if (state.Former.GetValueOrDefault(lease.Uid) is { State: MemberState.Removed } former && lease.Incarnation <= former.Incarnation)
            return;
        if (other is not null)
        {
            // If both nodes with one uid are alive, a state directory was copied. Otherwise the machine was renamed.
            if (observed.TryGetValue(other.Node, out var duplicate) && duplicate.Lease.Uid == lease.Uid
                && duplicate.Lease.State == NodeLeaseState.Up && duplicate.Liveness != LeaseLiveness.Expired)
                return;
            events.Add(new MembershipEvent.MemberRemoved(
                other.Node, other.Uid, other.Incarnation, FreesCidrs: false, $"the node's name is {lease.Node} now", at));
        }
        if (member is { State: not MemberState.Down })
            events.Add(new MembershipEvent.MemberDown(lease.Node, member.Incarnation,
                $"replaced by a node of the same name with uid {lease.Uid}", at));
        events.Add(new MembershipEvent.MemberJoining(lease.Node, lease.Uid, lease.Incarnation, lease.UnderlayAddresses, lease.Vteps,
            lease.Version, lease.EventLevel, at, lease.ObjectUid));
        events.Add(new MembershipEvent.MemberUp(lease.Node, lease.Incarnation, "its lease is held", at));
    }

    private static void UpdateMember(Member member, LeaseObservation observation, ImmutableArray<IEvent>.Builder events, DateTimeOffset at)
    {
        var lease = observation.Lease;
        var state = member.State;
        if (lease.Incarnation > member.Incarnation)
        {
            events.Add(new MembershipEvent.MemberRestarted(lease.Node, lease.Uid, lease.Incarnation, lease.UnderlayAddresses,
                lease.Vteps, lease.Version, lease.EventLevel, at, lease.ObjectUid));
            state = MemberState.Joining;
        }
        if (lease.State != NodeLeaseState.Up)
        {
            // A recorded shutdown applies even after the lease has expired.
            RecordShutdown(member, lease, state, events, at);
            return;
        }
        var liveState = member.IsDrained ? MemberState.Leaving : MemberState.Up;
        var next = observation switch
        {
            { IsRenewed: true } => liveState,
            { Liveness: LeaseLiveness.Expired } => state == MemberState.Down ? state : MemberState.Unreachable,
            // No renewal has been seen yet, which also fits a dead node. So the lease counts as live only for a node that is joining or has restarted.
            _ => state == MemberState.Joining ? liveState : state,
        };
        if (next == state)
            return;
        events.Add(next switch
        {
            MemberState.Up => new MembershipEvent.MemberUp(lease.Node, lease.Incarnation,
                state == MemberState.Joining ? "its lease is held" : "its lease is renewed again", at),
            MemberState.Leaving => new MembershipEvent.MemberLeaving(lease.Node, lease.Incarnation, "it is drained", at),
            _ => new MembershipEvent.MemberUnreachable(lease.Node, lease.Incarnation,
                lease.IsUnreachable ? "its agent does not answer the others" : "its lease has not been renewed in time", at),
        });
    }

    private static void RecordShutdown(
        Member member, NodeLeaseRecord lease, MemberState state, ImmutableArray<IEvent>.Builder events, DateTimeOffset at)
    {
        if (lease.State == NodeLeaseState.Stopped && state == MemberState.Down)
            return;
        if (state != MemberState.Leaving && state != MemberState.Down)
            events.Add(new MembershipEvent.MemberLeaving(lease.Node, lease.Incarnation, "its agent is stopping", at));
        events.Add(lease.State == NodeLeaseState.Stopped
            ? new MembershipEvent.MemberDown(lease.Node, lease.Incarnation, "its agent has stopped; its pods stay", at)
            : new MembershipEvent.MemberRemoved(lease.Node, member.Uid, lease.Incarnation, FreesCidrs: true,
                "it was drained, and stopped without any attachment", at));
    }

    private static void ObserveMissingLease(Member member, ImmutableArray<IEvent>.Builder events, DateTimeOffset at)
    {
        if (member.State is MemberState.Up or MemberState.Joining or MemberState.Leaving)
            events.Add(new MembershipEvent.MemberUnreachable(member.Node, member.Incarnation, "its lease is gone", at));
    }
}
