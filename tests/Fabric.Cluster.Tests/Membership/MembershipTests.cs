using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

public sealed class MembershipTests
{
    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly Membership Entity = new();

    private Membership.State _state = Entity.Initial;

    [Fact]
    public void A_new_node_joins_and_is_up_in_one_commit_and_a_repeat_writes_no_events()
    {
        Assert.Equal(["MemberJoining", "MemberUp", "MemberJoining", "MemberUp"],
            Observe(See("b"), See("a", liveness: LeaseLiveness.Unproven)));
        Assert.Equal(["a", "b"], _state.Up.Select(m => m.Node.Value));
        Assert.Empty(Observe(See("a"), See("b")));
    }

    [Fact]
    public void An_expired_lease_makes_a_member_unreachable_once_and_a_renewal_brings_it_back()
    {
        Observe(See("a"));
        Assert.Equal(["MemberUnreachable"], Observe(See("a", liveness: LeaseLiveness.Expired)));
        Assert.Empty(Observe(See("a", liveness: LeaseLiveness.Expired)));
        Assert.Empty(Observe(See("a", liveness: LeaseLiveness.Unproven)));
        Assert.Equal(MemberState.Unreachable, StateOf("a"));
        Assert.Equal(["MemberUp"], Observe(See("a")));
    }

    [Fact]
    public void A_lease_that_the_leader_shortens_does_not_bring_an_unreachable_member_back()
    {
        Observe(See("a"));
        Observe(See("a", liveness: LeaseLiveness.Expired));
        Assert.Empty(Observe(new LeaseObservation(See("a").Lease with { IsUnreachable = true }, LeaseLiveness.Live)));
        Assert.Equal(MemberState.Unreachable, StateOf("a"));
    }

    [Fact]
    public void A_new_observer_marks_no_member_unreachable_before_its_lease_expires()
    {
        Observe(See("a"));
        Assert.Empty(Observe(See("a", liveness: LeaseLiveness.Unproven)));
        Assert.Equal(MemberState.Up, StateOf("a"));
    }

    [Fact]
    public void An_unknown_node_with_an_expired_lease_does_not_join() =>
        Assert.Empty(Observe(See("a", liveness: LeaseLiveness.Expired), See("b", says: NodeLeaseState.Stopped)));

    [Fact]
    public void A_higher_incarnation_is_a_restart_and_a_lower_one_is_ignored()
    {
        Observe(See("a", incarnation: 3));
        Assert.Equal(["MemberRestarted", "MemberUp"], Observe(See("a", incarnation: 4)));
        Assert.Empty(Observe(See("a", incarnation: 3, liveness: LeaseLiveness.Expired)));
        Assert.Equal(4, _state.Members[new NodeName("a")].Incarnation);
        Assert.Equal(MemberState.Up, StateOf("a"));
    }

    [Fact]
    public void A_restart_that_died_again_is_recorded_and_unreachable()
    {
        Observe(See("a"));
        Assert.Equal(["MemberRestarted", "MemberUnreachable"],
            Observe(See("a", incarnation: 2, liveness: LeaseLiveness.Expired)));
    }

    [Theory]
    [InlineData(LeaseLiveness.Live)]
    [InlineData(LeaseLiveness.Unproven)]
    [InlineData(LeaseLiveness.Expired)]
    public void A_graceful_shutdown_makes_a_node_leaving_and_down_however_late_it_is_observed(LeaseLiveness liveness)
    {
        Observe(See("a"));
        Assert.Equal(["MemberLeaving", "MemberDown"], Observe(See("a", says: NodeLeaseState.Stopped, liveness: liveness)));
        Assert.Empty(Observe(See("a", says: NodeLeaseState.Stopped, liveness: liveness)));
        Assert.Empty(Observe());
        Assert.Equal(["MemberRestarted", "MemberUp"], Observe(See("a", incarnation: 2)));
    }

    [Fact]
    public void A_node_that_left_permanently_is_removed_and_its_cidrs_are_released()
    {
        Observe(See("a"));
        Assert.Equal(["MemberLeaving", "MemberRemoved"], Observe(See("a", says: NodeLeaseState.Left)));
        Assert.Empty(Observe(See("a", says: NodeLeaseState.Left)));
        Assert.True(_state.Former["uid-a"].FreesCidrs);
        Assert.Equal(["MemberJoining", "MemberUp"], Observe(See("a", incarnation: 2)));
        Assert.Empty(_state.Former);
    }

    [Fact]
    public void A_drained_node_stays_drained_through_outages_and_restarts_until_it_is_undrained()
    {
        Observe(See("a"));
        Assert.Equal(["MemberDrained", "MemberLeaving"], Do(Drain("a", true)));
        Assert.Empty(Do(Drain("a", true)));
        Assert.Empty(Observe(See("a")));
        Assert.Equal(["MemberUnreachable"], Observe(See("a", liveness: LeaseLiveness.Expired)));
        Assert.Equal(["MemberLeaving"], Observe(See("a")));
        Assert.Equal(["MemberRestarted", "MemberLeaving"], Observe(See("a", incarnation: 2)));
        Assert.Equal(["MemberDrained", "MemberUp"], Do(Drain("a", false)));
        Assert.Equal("unknown-node", Refused(Drain("b", true)).Code.ToText());
    }

    [Fact]
    public void Removing_a_node_needs_force_only_while_its_agent_runs()
    {
        Observe(See("a"), See("b"));
        Assert.Equal("node-up", Refused(Remove("a")).Code.ToText());
        var unknown = Refused(Remove("c"));
        Assert.Equal(("unknown-node", "the cluster has no node c; its members: a, b"), (unknown.Code.ToText(), unknown.Message));
        Assert.Matches("^the cluster has no node a with uid 0; give one of its uids in full: [^ ,]+$", Refused(Remove("a", uid: "0")).Message);
        Assert.Equal(["MemberRemoved"], Do(Remove("a", force: true)));
        Observe(See("b", liveness: LeaseLiveness.Expired));
        Assert.Equal(["MemberRemoved"], Do(Remove("b")));
        Assert.Empty(Do(Remove("b")));
        Assert.Empty(_state.Members);
        Assert.Equal(["uid-a", "uid-b"], _state.Former.Keys);
    }

    [Fact]
    public void An_unobserved_restart_does_not_bring_a_dead_node_back_after_its_removal()
    {
        Observe(See("a"));
        Assert.Equal(["MemberRemoved"], Do(Remove("a", force: true) with { Lease = See("a", incarnation: 2).Lease }));
        Assert.Empty(Observe(See("a", incarnation: 2)));
        Assert.Equal(["MemberJoining", "MemberUp"], Observe(See("a", incarnation: 3)));
        Do(Remove("a", force: true) with { Lease = See("a", uid: "another", incarnation: 9).Lease });
        Assert.Equal(["MemberJoining", "MemberUp"], Observe(See("a", incarnation: 4)));
    }

    [Fact]
    public void A_removed_node_does_not_rejoin_before_it_has_learned_of_its_removal()
    {
        Observe(See("a", incarnation: 4));
        Do(Remove("a", force: true));
        Assert.Empty(Observe(See("a", incarnation: 4)));
        Assert.Empty(Observe(See("a", incarnation: 4, liveness: LeaseLiveness.Unproven)));
        Assert.Equal(["MemberJoining", "MemberUp"], Observe(See("a", incarnation: 5)));
    }

    [Fact]
    public void A_removal_by_timeout_releases_no_cidrs_and_skips_members_that_came_back()
    {
        Observe(See("a"), See("b"));
        Observe(See("a", liveness: LeaseLiveness.Expired), See("b", liveness: LeaseLiveness.Expired));
        var (a, b) = (Silent(Ref("a"), 1), Silent(Ref("b"), 1));
        Observe(See("a", liveness: LeaseLiveness.Expired), See("b", incarnation: 2));
        Assert.Equal(["MemberRemoved"], Do(a));
        Assert.Empty(Do(a));
        Assert.Empty(Do(b));
        Assert.False(_state.Former["uid-a"].FreesCidrs);
        Assert.Equal(["MemberRemoved"], Do(Remove("a")));
        Assert.True(_state.Former["uid-a"].FreesCidrs);
    }

    [Fact]
    public void The_previous_uid_of_a_reinstalled_node_keeps_its_cidrs_until_it_is_removed()
    {
        Observe(See("a"));
        Observe(See("a", uid: "new"));
        Assert.Equal((MemberState.Down, false), (_state.Former["uid-a"].State, _state.Former["uid-a"].FreesCidrs));
        Assert.Contains("can be removed by uid: uid-a", Refused(Remove("a")).Message);
        Assert.Equal(["MemberRemoved"], Do(Remove("a", uid: "uid-a")));
        Assert.Equal("new", _state.Members[new NodeName("a")].Uid);
        Observe(See("a", uid: "new", liveness: LeaseLiveness.Expired));
        var both = Assert.IsType<Decision.Accepted>(Entity.Decide(_state, Remove("a"), At));
        Assert.Equal(["new", "uid-a"], Assert.IsType<Membership.Reply.Removed>(both.Reply).Nodes.Select(n => n.Uid));
    }

    [Fact]
    public void The_leader_is_recorded_once_per_term()
    {
        Assert.Equal(["SingletonMoved"], Do(new Membership.Command.RecordLeader(Ref("a"), 1)));
        Assert.Empty(Do(new Membership.Command.RecordLeader(Ref("a"), 1)));
        Assert.Equal(["SingletonMoved"], Do(new Membership.Command.RecordLeader(Ref("b"), 1)));
    }

    [Fact]
    public void Only_the_newest_former_members_without_allocations_are_kept()
    {
        var at = At;
        for (var i = 0; i < Membership.MaxFormerMembers + 20; i++)
        {
            _state = Entity.Evolve(_state, new MembershipEvent.MemberRemoved(
                new NodeName($"n{i}"), $"u{i}", 1, FreesCidrs: i != 3, "test", at.AddSeconds(i)));
        }
        Assert.Equal(Membership.MaxFormerMembers + 1, _state.Former.Count);
        Assert.Contains("u3", _state.Former.Keys);
        Assert.DoesNotContain("u19", _state.Former.Keys);
    }

    [Fact]
    public void A_lease_deleted_without_a_graceful_shutdown_makes_its_node_unreachable()
    {
        Observe(See("a"));
        Assert.Equal(["MemberUnreachable"], Observe());
        Assert.Empty(Observe());
    }

    [Fact]
    public void A_new_uid_under_the_same_name_replaces_the_old_member()
    {
        Observe(See("a"));
        Assert.Equal(["MemberDown", "MemberJoining", "MemberUp"], Observe(See("a", uid: "new")));
        Assert.Equal("new", _state.Members[new NodeName("a")].Uid);
    }

    [Fact]
    public void A_copied_state_directory_does_not_join_while_the_original_lives()
    {
        Observe(See("a", uid: "same"));
        Assert.Empty(Observe(See("a", uid: "same"), See("b", uid: "same")));
        Assert.Equal(["MemberUnreachable", "MemberRemoved", "MemberJoining", "MemberUp"],
            Observe(See("a", uid: "same", liveness: LeaseLiveness.Expired), See("b", uid: "same")));
        Assert.Empty(Observe(See("a", uid: "same", liveness: LeaseLiveness.Expired), See("b", uid: "same")));
        Assert.Empty(Observe(See("a", uid: "same"), See("b", uid: "same")));
    }

    [Fact]
    public void Joins_that_exceed_one_commit_are_split_into_several()
    {
        LeaseObservation[] all = [.. Enumerable.Range(0, 1_500).Select(i => See($"n{i}"))];
        Assert.Equal(Membership.MaxEventsPerCommit, Observe(all).Count);
        Observe(all);
        Observe(all);
        Assert.Empty(Observe(all));
        Assert.Equal(1_500, _state.Up.Count());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_observations_are_idempotent_and_keep_uids_unique(int seed)
    {
        var draw = new Draw((ulong)seed);
        for (var step = 0; step < 2_000; step++)
        {
            LeaseObservation[] seen =
            [
                .. Enumerable.Range(0, 6).Where(_ => draw.Next(4) > 0).Select(i => See($"n{i}", $"u{draw.Next(8)}",
                    draw.Next(4), (LeaseLiveness)draw.Next(3), (NodeLeaseState)Math.Max(0, draw.Next(8) - 5))),
            ];
            Observe(seen);
            Assert.Empty(Observe(seen));
            var name = $"n{draw.Next(6)}";
            ICommand command = draw.Next(3) switch
            {
                0 => Drain(name, draw.Next(2) == 0),
                1 => Remove(name, draw.Next(2) == 0 ? null : $"u{draw.Next(8)}", draw.Next(2) == 0),
                _ => Silent(new NodeRef(new NodeName(name), $"u{draw.Next(8)}"), draw.Next(4)),
            };
            Try(command);
            Assert.Empty(Try(command));
            var uids = _state.Members.Values.Select(m => m.Uid).Concat(_state.Former.Keys).ToList();
            Assert.Equal(uids.Count, uids.Distinct().Count());
            Assert.DoesNotContain(_state.Members.Values, m => m.State == MemberState.Removed);
        }
    }

    private MemberState StateOf(string node) => _state.Members[new NodeName(node)].State;

    private List<string> Observe(params LeaseObservation[] leases) => Do(new Membership.Command.Observe([.. leases]));

    private List<string> Do(ICommand command)
    {
        Assert.IsType<Decision.Accepted>(Entity.Decide(_state, command, At));
        return Try(command);
    }

    private List<string> Try(ICommand command)
    {
        if (Entity.Decide(_state, command, At) is not Decision.Accepted accepted)
            return [];
        foreach (var e in accepted.Events)
            _state = Entity.Evolve(_state, e);
        return [.. accepted.Events.Select(e => e.GetType().Name)];
    }

    private Rejection Refused(ICommand command) => Assert.IsType<Decision.Rejected>(Entity.Decide(_state, command, At)).Reason;

    private static Membership.Command.Drain Drain(string node, bool drained) => new(new NodeName(node), drained, "test");

    private static Membership.Command.Remove Remove(string node, string? uid = null, bool force = false) =>
        new(new NodeName(node), uid, force, "test");

    private static Membership.Command.RemoveUnresponsive Silent(NodeRef node, long incarnation) =>
        new([new UnresponsiveMember(node, incarnation)], "silent");

    private static NodeRef Ref(string node) => new(new NodeName(node), $"uid-{node}");

    private static LeaseObservation See(string node, string? uid = null, long incarnation = 1,
        LeaseLiveness liveness = LeaseLiveness.Live, NodeLeaseState says = NodeLeaseState.Up) => new(
        new NodeLeaseRecord(new NodeName(node), uid ?? $"uid-{node}", incarnation, [IpAddress.Parse("192.0.2.1")],
            [IpAddress.Parse("192.0.2.1")], "0.1.0", 1, says), liveness);
}
