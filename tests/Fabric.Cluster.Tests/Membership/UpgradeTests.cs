using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>When an upgrade is final, and what becomes of agents of the last release then.</summary>
public sealed class UpgradeTests
{
    private const int Last = FormatLevel.OldestWritten, New = FormatLevel.Newest;

    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly Membership Entity = new();

    private DateTimeOffset _at = At;
    private Membership.State _state = Entity.Initial;

    [Fact]
    public void Finalizing_is_refused_with_a_list_of_the_lagging_members()
    {
        Observe(See("a", New), See("b", Last), See("c", New), See("d", New));
        Observe(See("a", New), See("b", Last), See("c", New, liveness: LeaseLiveness.Expired), See("d", New, says: NodeLeaseState.Stopped));
        var refused = Assert.IsType<Decision.Rejected>(Entity.Decide(_state, Finalize(New), At)).Reason;
        Assert.Equal(RejectionCode.UpgradePending, refused.Code);
        Assert.Contains("because of b (release 0.9.1), c (unreachable), d (down)", refused.Message, StringComparison.Ordinal);
        Do(new Membership.Command.Remove(new NodeName("c"), null, IsForced: false, "gone"));
        Do(new Membership.Command.Remove(new NodeName("d"), null, IsForced: false, "gone"));
        Observe(See("a", New), See("b", New, incarnation: 2));
        Assert.Equal(["UpgradeFinalized"], Do(Finalize(New)));
        Assert.Empty(Do(Finalize(New)));
        Assert.Empty(Do(Finalize(Last)));
        Assert.Equal(New, _state.EventLevel);
    }

    [Fact]
    public void After_finalizing_a_node_of_the_previous_release_does_not_join()
    {
        Observe(See("a", New));
        Do(Finalize(New));
        Assert.Empty(Observe(See("a", New), See("b", Last)));
        Assert.Equal(["MemberJoining", "MemberUp"], Observe(See("a", New), See("b", New, incarnation: 2)));
    }

    [Fact]
    public void A_member_rolled_back_after_finalizing_is_unreachable_with_a_reason_until_it_is_upgraded()
    {
        Observe(See("a", New), See("b", New));
        Do(Finalize(New));
        Assert.Equal(["MemberUnreachable"], Observe(See("a", New), See("b", Last, incarnation: 2)));
        Assert.Empty(Observe(See("a", New), See("b", Last, incarnation: 2)));
        Assert.Empty(Observe(See("a", New), See("b", Last, incarnation: 2, liveness: LeaseLiveness.Expired)));
        var reason = _state.Members[new NodeName("b")].Reason;
        Assert.Contains("release 0.9.1", reason, StringComparison.Ordinal);
        Assert.Contains("install the release of the other nodes", reason, StringComparison.Ordinal);
        Assert.Equal(["MemberRestarted", "MemberUp"], Observe(See("a", New), See("b", New, incarnation: 3)));
    }

    [Fact]
    public void A_member_reinstalled_with_the_previous_release_is_unreachable_too()
    {
        Observe(See("a", New), See("b", New));
        Do(Finalize(New));
        var again = See("b", Last);
        again = again with { Lease = again.Lease with { Uid = "another" } };
        Assert.Equal(["MemberUnreachable"], Observe(See("a", New), again));
        Assert.Empty(Observe(See("a", New), again));
        Assert.Equal(("uid-b", ClusterUpgrade.OutdatedAgentMessage("0.9.1")),
            (_state.Members[new NodeName("b")].Uid, _state.Members[new NodeName("b")].Reason));
    }

    [Fact]
    public void A_new_cluster_begins_in_the_newest_format_that_its_first_nodes_read()
    {
        Assert.Empty(Observe());
        Assert.Equal(["UpgradeFinalized", "MemberJoining", "MemberUp"], Observe(See("a", New)));
        Assert.Equal(New, _state.EventLevel);

        _state = Entity.Initial;
        Observe(See("a", New), See("b", Last));
        Observe(See("a", New), See("b", New, incarnation: 2));
        Assert.Equal(Last, _state.EventLevel);
    }

    [Fact]
    public void A_cluster_that_still_writes_the_first_format_gets_that_of_the_last_release_at_once()
    {
        _state = Entity.Evolve(_state, new MembershipEvent.MemberJoining(new NodeName("a"), "uid-a", 1, [], [], "0.9.1", Last, At));
        Assert.Equal(FormatLevel.First, _state.EventLevel);

        Observe(See("a", New, incarnation: 2));

        Assert.Equal(Last, _state.EventLevel);
    }

    [Fact]
    public void The_finalization_delay_starts_when_the_last_member_is_upgraded()
    {
        Assert.Null(_state.CommonLevel);
        Observe(See("a", New), See("b", Last));
        Assert.Equal(new CommonFormatLevel(Last, At), _state.CommonLevel);
        _at += TimeSpan.FromHours(1);
        Observe(See("a", New), See("b", New, incarnation: 2));
        var reached = new CommonFormatLevel(New, _at);
        Assert.Equal(reached, _state.CommonLevel);
        _at += TimeSpan.FromHours(1);
        Observe(See("a", New, incarnation: 2), See("b", New, incarnation: 2), See("c", New));
        Assert.Equal(reached, _state.CommonLevel);
        Observe(See("a", New, incarnation: 2), See("b", New, incarnation: 2), See("c", Last, incarnation: 2));
        Assert.Equal(new CommonFormatLevel(Last, _at), _state.CommonLevel);
        _at += TimeSpan.FromHours(1);
        Do(new Membership.Command.Remove(new NodeName("c"), null, IsForced: true, "gone"));
        Assert.Equal(new CommonFormatLevel(New, _at), _state.CommonLevel);
    }

    [Fact]
    public void After_finalizing_only_upgraded_agents_are_members_in_any_random_sequence()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var draw = new Draw((ulong)seed);
            _state = Entity.Initial;
            var leases = new Dictionary<string, LeaseObservation>();
            for (var step = 0; step < 60; step++)
            {
                var node = $"{(char)('a' + draw.Next(4))}";
                if (draw.Next(3) == 0)
                    leases.Remove(node);
                else
                {
                    leases[node] = See(node, draw.Next(3) == 0 ? Last : New, (leases.GetValueOrDefault(node)?.Lease.Incarnation ?? 0) + draw.Next(3) + 1,
                        (LeaseLiveness)draw.Next(3), (NodeLeaseState)draw.Next(3));
                }
                Observe([.. leases.Values]);
                if (draw.Next(4) == 0 && Entity.Decide(_state, Finalize(New), At) is Decision.Accepted)
                    Do(Finalize(New));
                Assert.All(_state.Members.Values, m => Assert.True(m.EventLevel >= _state.EventLevel, $"seed {seed}, step {step}: {m}"));
                Assert.Equal(_state.Members.IsEmpty ? null : _state.Members.Values.Min(m => m.EventLevel), _state.CommonLevel?.Level);
                Assert.Empty(Observe([.. leases.Values]));
            }
        }
    }

    [Fact]
    public void An_upgrade_is_finalized_automatically_after_the_delay_if_all_members_are_reachable() => SimulatedLoop.Run(async time =>
    {
        var store = await StoreOfLastReleaseAsync(time);
        var stores = Enumerable.Range(0, 3).Select(_ => new Deadly(store)).ToList();
        var nodes = stores.Select((s, i) => new TestNode(s, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await UntilAsync(() => nodes.All(n => n.Members?.Members.Count == 3));
        var dead = nodes.FindIndex(n => !n.IsHolder);
        var holder = nodes.Single(n => n.IsHolder);
        stores[dead].Kill();
        await Task.Delay(TimeSpan.FromMinutes(6), time);
        Assert.Equal(Last, holder.Members!.EventLevel);

        await ClusterActors.Start(store, time, "operator").Membership.AskAsync(
            new Membership.Command.Remove(nodes[dead].Name, null, IsForced: false, "gone"), default);
        await UntilAsync(() => holder.Members.EventLevel == New);

        // An agent of the last release is told apart, with what to do.
        var old = new NodeLeaseRecord(new NodeName("node-old"), "uid-old", 1, [], [], "0.9.1", Last, NodeLeaseState.Up);
        await store.PutLeaseAsync(NodeLeaseRecord.LeaseName(old.Node), old.Encode(), TimeSpan.FromMinutes(1), 0, default);
        await UntilAsync(() => holder.Status!.Faults.Any(f => f.Contains("node node-old is rejected", StringComparison.Ordinal)));
        Assert.DoesNotContain(old.Node, holder.Members.Members.Keys);
        foreach (var node in nodes.Where((_, i) => i != dead))
            await node.StopAsync();
        await Task.WhenAll(runs.Where((_, i) => i != dead));

        Task UntilAsync(Func<bool> condition) => UpgradeTests.UntilAsync(condition, time);
    });

    [Fact]
    public void The_finalization_delay_continues_across_a_change_of_leader() => SimulatedLoop.Run(async time =>
    {
        var store = await StoreOfLastReleaseAsync(time);
        var nodes = Enumerable.Range(0, 2).Select(i => new TestNode(store, time, i, Settings)).ToArray();
        var runs = nodes.Select(n => n.RunAsync()).ToArray();
        await UntilAsync(() => nodes.All(n => n.Members?.Members.Count == 2), time);
        var began = time.GetUtcNow();
        for (var minute = 1; minute < 5; minute++)
        {
            await Task.Delay(TimeSpan.FromMinutes(1), time);
            var holder = Array.FindIndex(nodes, n => n.IsHolder);
            await nodes[holder].StopAsync();
            await runs[holder];
            nodes[holder] = new TestNode(store, time, holder, Settings);
            runs[holder] = nodes[holder].RunAsync();
            await UntilAsync(() => nodes.Any(n => n.IsHolder), time);
        }
        Assert.All(nodes, n => Assert.NotEqual(New, n.Members?.EventLevel));
        await UntilAsync(() => nodes[0].Members?.EventLevel == New, time);
        Assert.InRange(time.GetUtcNow() - began, TimeSpan.FromMinutes(4), TimeSpan.FromMinutes(6));
        foreach (var node in nodes)
            await node.StopAsync();
        await Task.WhenAll(runs);
    });

    private static ClusterSettings Settings { get; } = new("test", TimeSpan.FromSeconds(10), null, TimeSpan.FromMinutes(10), PodCidr.SourceFabric,
        [new(Cidr.Parse("10.244.0.0/16"), 26)], [new(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Geneve, 6081)])
    {
        FinalizeAfter = TimeSpan.FromMinutes(5),
    };

    /// <summary>The store of a cluster that a node of the last release has founded, and left.</summary>
    private static async Task<MemoryClusterStore> StoreOfLastReleaseAsync(TimeProvider time)
    {
        var store = new MemoryClusterStore();
        await using var founder = ClusterActors.Start(store, time, "founder");
        await founder.Membership.AskAsync(new Membership.Command.Observe([See("founder", Last)]), default);
        await founder.Membership.AskAsync(new Membership.Command.Remove(new NodeName("founder"), null, IsForced: true, "gone"), default);
        return store;
    }

    private static async Task UntilAsync(Func<bool> condition, TimeProvider time)
    {
        while (!condition())
            await Task.Delay(TimeSpan.FromMilliseconds(10), time);
    }

    private List<string> Observe(params LeaseObservation[] leases) => Do(new Membership.Command.Observe([.. leases]));

    private List<string> Do(ICommand command)
    {
        var accepted = Assert.IsType<Decision.Accepted>(Entity.Decide(_state, command, _at));
        foreach (var e in accepted.Events)
            _state = Entity.Evolve(_state, e);
        return [.. accepted.Events.Select(e => e.GetType().Name)];
    }

    private static Membership.Command.FinalizeUpgrade Finalize(int level) => new(new NodeName("a"), level, "a test");

    private static LeaseObservation See(string node, int level, long incarnation = 1, LeaseLiveness liveness = LeaseLiveness.Live,
        NodeLeaseState says = NodeLeaseState.Up) => new(
        new NodeLeaseRecord(new NodeName(node), $"uid-{node}", incarnation, [], [], level == Last ? "0.9.1" : "1.0.0", level, says), liveness);
}
