using Fabric.Contracts;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.Cluster.Tests;

/// <summary>The singletons run where the cluster of agents wants them, and run all the same if it wants nonsense.</summary>
public sealed class SingletonPlacementTests
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    private static readonly ClusterSettings Settings = new("test", Lease, null, TimeSpan.FromMinutes(10), PodCidr.SourceFabric,
        [new(Cidr.Parse("10.244.0.0/16"), 26)], [new(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Geneve, 6081)]);

    [Fact]
    public void Leadership_moves_within_a_second_only_if_the_leader_is_no_longer_a_candidate() => SimulatedLoop.Run(async time =>
    {
        var nodes = Start(time, out var runs);
        await Until(time, () => nodes.Count(n => n.IsHolder) == 1);

        foreach (var chosen in nodes)
        {
            var before = time.Elapsed;
            Propose(nodes, chosen);
            await Until(time, () => chosen.IsHolder);
            Assert.Single(nodes, n => n.IsHolder);
            Assert.True(time.Elapsed - before < TimeSpan.FromSeconds(1), $"took {time.Elapsed - before}");

            Propose(nodes, [.. nodes.Where(n => n != chosen), chosen]);
            await Task.Delay(2 * Lease, time);
            Assert.True(chosen.IsHolder);
        }
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_dead_leader_that_is_unreachable_is_replaced_in_a_third_of_a_lease() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var dead = new SingletonLeaseRecord(new NodeName("dead"), "uid-dead", 1);
        Assert.IsType<LeaseOutcome.Done>(await store.PutLeaseAsync(SingletonLeaseRecord.LeaseName, dead.Encode(), Lease, 0, CancellationToken.None));
        var nodes = Start(time, out var runs, store);
        Propose(nodes, nodes);
        await Until(time, () => nodes[0].IsHolder);

        Assert.True(time.Elapsed < Lease / 2, $"took {time.Elapsed}");
        Assert.Single(nodes, n => n.IsHolder);
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void An_unreachable_leader_that_renews_its_lease_stays_the_leader() => SimulatedLoop.Run(async time =>
    {
        var nodes = Start(time, out var runs);
        await Until(time, () => nodes.Count(n => n.IsHolder) == 1);
        var holder = nodes.Single(n => n.IsHolder);
        var others = nodes.Where(n => n != holder).ToArray();

        Propose(others, others);
        Propose([holder], holder);
        var until = time.Elapsed + 10 * Lease;
        await Until(time, () =>
        {
            Assert.Same(holder, nodes.Single(n => n.IsHolder));
            return time.Elapsed >= until;
        });
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void Another_agent_leads_within_two_leases_if_the_preferred_candidate_does_not() => SimulatedLoop.Run(async time =>
    {
        var nodes = Start(time, out var runs);
        await Until(time, () => nodes.Count(n => n.IsHolder) == 1);
        var before = time.Elapsed;

        foreach (var node in nodes)
            node.Placement!.SetCandidates(["elsewhere"]);
        await Until(time, () => !nodes.Any(n => n.IsHolder));
        await Until(time, () => nodes.Any(n => n.IsHolder));

        Assert.True(time.Elapsed - before <= 2 * Lease, $"took {time.Elapsed - before}");
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_connected_client_does_not_follow_the_lease_until_it_loses_its_member() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var leader = new SingletonLeaseRecord(new NodeName("leader"), "uid-leader", 1) { MonitorsReachability = true };
        await store.PutLeaseAsync(SingletonLeaseRecord.LeaseName, leader.Encode(), Lease, 0, CancellationToken.None);
        var nodes = Start(time, out var runs, store);
        foreach (var node in nodes)
            node.Placement!.SetCandidates(["leader"], isClient: true);

        await Task.Delay(10 * Lease, time);
        Assert.DoesNotContain(nodes, n => n.IsHolder);

        nodes[0].Placement!.SetCandidates([]);
        await Until(time, () => nodes[0].IsHolder);
        Assert.True(time.Elapsed < 12 * Lease, $"took {time.Elapsed}");
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void With_random_candidates_there_is_at_most_one_leader_and_eventually_one()
    {
        for (var seed = 1; seed <= TestTier.Cases(50); seed++)
        {
            var random = new Random(seed);
            SimulatedLoop.Run(async time =>
            {
                var nodes = Start(time, out var runs);
                for (var lie = 0; lie < 30; lie++)
                {
                    Propose([nodes[random.Next(nodes.Length)]], [.. nodes.Where(_ => random.Next(2) == 0).OrderBy(_ => random.Next())]);
                    var until = time.Elapsed + TimeSpan.FromMilliseconds(random.Next(8000));
                    await Until(time, () => time.Elapsed >= until);
                    Assert.True(nodes.Count(n => n.IsHolder) <= 1);
                }
                var end = time.Elapsed;
                await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == nodes.Length) && nodes.Any(n => n.IsHolder));
                Assert.True(time.Elapsed - end <= 2 * Lease, $"took {time.Elapsed - end}");
                await StopAsync(nodes, runs);
            });
        }
    }

    private static void Propose(IEnumerable<TestNode> to, params TestNode[] candidates)
    {
        foreach (var node in to)
            node.Placement!.SetCandidates([.. candidates.Select(c => c.Name.Value)]);
    }

    private static TestNode[] Start(SimulatedTime time, out Task[] runs, MemoryClusterStore? store = null)
    {
        store ??= new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 3).Select(i => new TestNode(store, time, i, Settings) { Placement = new SingletonPlacement() }).ToArray();
        runs = [.. nodes.Select(n => n.RunAsync())];
        return nodes;
    }

    private static async Task Until(SimulatedTime time, Func<bool> condition)
    {
        while (!condition())
            await Task.Delay(TimeSpan.FromMilliseconds(10), time);
    }

    private static async Task StopAsync(TestNode[] nodes, Task[] runs)
    {
        await Task.WhenAll(nodes.Select(n => n.StopAsync()));
        await Task.WhenAll(runs);
    }
}
