using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Simulation;

/// <summary>Commands to the stream of addresses that share a commit.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressBatchTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public void Services_get_their_addresses_in_one_commit_and_each_event_names_its_Service()
    {
        var run = new SimulationRun(1);
        var kubernetes = new SimulatedKubernetes(run);
        var (cluster, commits) = (new SimulatedCluster(run, 1, 0, ClusterShape.Draw(run, 1), kubernetes), new List<Append>());
        cluster.Appended += commits.Add;
        kubernetes.PutPool();
        kubernetes.PutServices();

        Assert.True(run.Loop.RunUntil(() => kubernetes.WhyNotServed() is null, s_timeout));

        var commit = Assert.Single(commits, append => append.Events[0].Event is ClusterAddressEvent.VirtualIpAllocated);
        Assert.Equal(["web-1", "web-2", "web-3", "web-4"], commit.Events.Select(e => e.ObjectRef?.Name));
        Assert.All(commit.Events, e => Assert.Equal(e.ObjectRef!.Uid, ((ClusterAddressEvent.VirtualIpAllocated)e.Event!).Owner.Uid));
    }

    [Fact]
    public void Merged_commands_fit_into_commits_and_neither_a_rejected_nor_a_cancelled_one_affects_the_others()
    {
        var run = new SimulationRun(1);
        var (cluster, commits) = (new SimulatedCluster(run, 1, 0, ClusterShape.Draw(run, 1)), new List<Append>());
        Assert.True(run.Loop.RunUntil(() => cluster.Machines[0].Agent.Core?.Readiness.Check().IsReady == true, s_timeout));
        cluster.Appended += commits.Add;
        var (agent, first) = (cluster.Machines[0].Agent, IpAddress.Parse("198.18.0.0"));
        AddressRange[] ranges = [.. Enumerable.Range(0, 2_000).Select(i => new AddressRange(first.Plus((UInt128)(4 * i)), first.Plus((UInt128)(4 * i + 1))))];

        var done = agent.Process.Run(async () =>
        {
            var entity = agent.Cluster!.Entities!.Get(ClusterAddresses.Stream);
            using var cancelled = new CancellationTokenSource();
            var early = Set("early");
            var (abandoned, rejected) = (Set("abandoned", cancelled.Token), entity.AskMergedAsync(
                new ClusterAddresses.Command.AllocateIp(new AddressOwner("Service", "shop", "web", "uid"), false, ["missing"]), null, default));
            List<Task<AskResult>> large = [.. Enumerable.Range(0, 30).Select(i => Set($"large-{i}"))];
            await early;
            // The second batch is on its way by now.
            cancelled.Cancel();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
            Assert.IsType<AskResult.Rejected>(await rejected);
            foreach (var request in large)
                Assert.IsType<AskResult.Replied>(await request);
            Assert.Equal(31, entity.State.Pools.Count);

            Task<AskResult> Set(string pool, CancellationToken token = default) =>
                entity.AskMergedAsync(new ClusterAddresses.Command.SetPool(pool, [.. ranges]), null, token);
        });

        Assert.True(run.Loop.RunUntil(() => done.IsCompleted, s_timeout));
        var sizes = commits.Where(append => append.Stream.Kind == ClusterAddresses.PersistenceKind).Select(ClusterStoreLimits.SizeOf).ToList();
        Assert.InRange(sizes.Count, 3, 10);
        Assert.True(sizes.Sum() > ClusterStoreLimits.MaxCommitBytes && sizes.Max() < ClusterStoreLimits.MaxCommitBytes);
    }
}
