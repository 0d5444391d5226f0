using System.Collections.Frozen;
using Fabric.Contracts;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.Cluster.Tests;

/// <summary>Nodes whose agents hear of each other write little to the store, and a dead one is found as soon as without that.</summary>
public sealed class ReachableAgentsTests
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    private static readonly ClusterSettings Settings = new("test", Lease, null, TimeSpan.FromMinutes(10), PodCidr.SourceFabric,
        [new(Cidr.Parse("10.244.0.0/16"), 26)], [new(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Geneve, 6081)]);

    [Fact]
    public void A_reachable_node_renews_its_lease_once_a_minute() => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var before = nodes.Select(n => n.Renewals).ToArray();

        await Task.Delay(TimeSpan.FromMinutes(5), time);

        Assert.All(nodes.Zip(before), n => Assert.InRange(n.First.Renewals - n.Second, 4, 5));
        Assert.All(nodes[0].Members!.Members.Values, m => Assert.Equal(MemberState.Up, m.State));
        await StopAsync(nodes, runs);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_cluster_recovers_from_deleted_or_outdated_leases(bool areDeleted) => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var store = nodes[0].Store;
        foreach (var lease in await store.ReadLeasesAsync("", default))
        {
            var earlier = lease.Name == SingletonLeaseRecord.LeaseName ? new SingletonLeaseRecord(new NodeName("former"), "former", 1).Encode()
                : (NodeLeaseRecord.TryDecode(lease.Value.Span)! with { Incarnation = 0 }).Encode();
            await (areDeleted ? store.DeleteLeaseAsync(lease.Name, lease.Version, default)
                : store.PutLeaseAsync(lease.Name, earlier, lease.Duration, lease.Version, default));
        }

        Array.ForEach(nodes, n => n.Lease!.RenewNow());
        await Task.Delay(2 * Lease, time);

        Assert.Single(nodes, n => n.IsHolder);
        Assert.Equal([1L, 1L, 1L],
            (await store.ReadLeasesAsync(NodeLeaseRecord.Prefix, default)).Select(l => NodeLeaseRecord.TryDecode(l.Value.Span)!.Incarnation));
        Assert.All(nodes[0].Members!.Members.Values, m => Assert.Equal(MemberState.Up, m.State));
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_node_that_dies_is_unreachable_soon_after_its_agent_is_silent() => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var holder = nodes.Single(n => n.IsHolder);
        var dead = nodes.First(n => n != holder);

        await dead.KillAsync();
        Hear(nodes, nodes.Where(n => n != dead));
        var began = time.Elapsed;
        await Until(time, () => holder.Members!.Members[dead.Name].State == MemberState.Unreachable);

        Assert.True(time.Elapsed - began < 1.5 * Lease, $"took {time.Elapsed - began}");
        Assert.Contains("does not answer", holder.Members!.Members[dead.Name].Reason, StringComparison.Ordinal);
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_node_partitioned_from_the_other_agents_stays_up_by_renewing_its_lease() => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var holder = nodes.Single(n => n.IsHolder);
        var cut = nodes.First(n => n != holder);

        Hear(nodes.Where(n => n != cut), nodes.Where(n => n != cut));
        cut.Heard!.Update(isSelfReachable: false, null);
        var until = time.Elapsed + TimeSpan.FromMinutes(5);
        await Until(time, () =>
        {
            Assert.Equal(MemberState.Up, holder.Members!.Members[cut.Name].State);
            return time.Elapsed >= until;
        });
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_leader_on_the_smaller_side_of_a_partition_marks_no_running_node_unreachable() => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var leader = nodes.Single(n => n.IsHolder);
        var majority = nodes.Where(n => n != leader).ToArray();
        var before = leader.Members!.Members.Values.Select(m => (m.Node, m.State, m.Since)).ToArray();

        Hear(majority, majority);
        leader.Heard!.Update(isSelfReachable: false, FrozenSet.Create(leader.Name.Value));
        await Task.Delay(TimeSpan.FromMinutes(5), time);

        Assert.True(leader.IsHolder);
        Assert.Equal(before, leader.Members!.Members.Values.Select(m => (m.Node, m.State, m.Since)));
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void All_nodes_use_short_leases_while_the_leader_does_not_monitor_reachability() => SimulatedLoop.Run(async time =>
    {
        var (nodes, runs) = await StartAsync(time);
        var holder = nodes.Single(n => n.IsHolder);
        holder.Heard!.Update(isSelfReachable: false, null);
        await Task.Delay(Lease, time);
        var before = nodes.Select(n => n.Renewals).ToArray();

        await Task.Delay(TimeSpan.FromMinutes(5), time);

        Assert.All(nodes.Zip(before), n => Assert.InRange(n.First.Renewals - n.Second, 85, 95));
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void Random_reachability_changes_move_nothing_and_all_running_nodes_end_up_as_Up()
    {
        for (var seed = 1; seed <= TestTier.Cases(50); seed++)
        {
            var random = new Random(seed);
            SimulatedLoop.Run(async time =>
            {
                var (nodes, runs) = await StartAsync(time);
                await Until(time, () => nodes.All(n => !(nodes[0].PodCidrs?.CidrsOf(n.Identity.Uid).IsEmpty ?? true)));
                var cidrs = nodes.Select(n => nodes[0].PodCidrs!.CidrsOf(n.Identity.Uid).Single()).ToArray();
                for (var lie = 0; lie < 20; lie++)
                {
                    nodes[random.Next(nodes.Length)].Heard!.Update(random.Next(3) > 0,
                        random.Next(4) == 0 ? null : nodes.Where(_ => random.Next(2) == 0).Select(n => n.Name.Value).ToFrozenSet());
                    await Task.Delay(TimeSpan.FromMilliseconds(random.Next(30_000)), time);
                }
                Hear(nodes, nodes);
                var end = time.Elapsed;
                await Until(time, () => nodes.All(n => n.Members!.Members.Values.All(m => m.State == MemberState.Up)));
                Assert.True(time.Elapsed - end < TimeSpan.FromMinutes(2), $"seed {seed}: took {time.Elapsed - end}");
                Assert.Equal(cidrs, nodes.Select(n => nodes[0].PodCidrs!.CidrsOf(n.Identity.Uid).Single()));
                await StopAsync(nodes, runs);
            });
        }
    }

    private static async Task<(TestNode[] Nodes, Task[] Runs)> StartAsync(SimulatedTime time)
    {
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 3).Select(i => new TestNode(store, time, i, Settings) { Heard = new ReachableAgents(time) }).ToArray();
        Hear(nodes, nodes);
        Task[] runs = [.. nodes.Select(n => n.RunAsync())];
        await Until(time, () => nodes.All(n => n.Members?.Members.Values.Count(m => m.State == MemberState.Up) == nodes.Length && n.Heard!.AllowsLongLease));
        await Task.Delay(Lease, time);
        return (nodes, runs);
    }

    private static void Hear(IEnumerable<TestNode> listening, IEnumerable<TestNode> heard)
    {
        var names = heard.Select(n => n.Name.Value).ToFrozenSet();
        foreach (var node in listening)
            node.Heard!.Update(names.Contains(node.Name.Value), names);
    }

    private static async Task Until(SimulatedTime time, Func<bool> condition)
    {
        while (!condition())
            await Task.Delay(TimeSpan.FromMilliseconds(100), time);
    }

    private static async Task StopAsync(TestNode[] nodes, Task[] runs)
    {
        await Task.WhenAll(nodes.Select(n => n.StopAsync()));
        await Task.WhenAll(runs);
    }
}
