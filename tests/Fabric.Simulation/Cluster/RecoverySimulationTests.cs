namespace Fabric.Simulation;

/// <summary>Clusters whose store is rolled back, emptied or partly deleted.</summary>
public sealed class RecoverySimulationTests
{
    [Theory]
    [SeedParts(10)]
    [Trait("Tier", "release")]
    public void The_nodes_rebuild_the_store(int part, int parts) => Seeds.RunParallel(
        $"{nameof(RecoverySimulationTests)}.{nameof(The_nodes_rebuild_the_store)}",
        100, run => new RecoveryScenario(run, run.Seed % 2 == 0 ? StoreKind.Contract : StoreKind.Kubernetes).Play(), part, parts);

    [Fact]
    public void Deleted_leases_interrupt_no_virtual_IP() => Seeds.RunParallel(
        $"{nameof(RecoverySimulationTests)}.{nameof(Deleted_leases_interrupt_no_virtual_IP)}",
        10, run => new RecoveryScenario(run, StoreKind.Contract).DeleteLeases());

    [Fact]
    public void In_a_new_cluster_a_node_is_never_ready_with_its_old_pod_CIDR() => Seeds.RunParallel(
        $"{nameof(RecoverySimulationTests)}.{nameof(In_a_new_cluster_a_node_is_never_ready_with_its_old_pod_CIDR)}", 10, run =>
        {
            var cluster = new SimulatedCluster(run, 2, 0, ClusterShape.Draw(run, 2) with { LosesEvents = true });
            run.Loop.RunFor(TimeSpan.FromSeconds(10));
            var machine = cluster.Machines.MaxBy(m => m.PodCidrs[0])!;
            var old = machine.PodCidrs[0];
            foreach (var each in cluster.Machines)
                each.CrashAgent(each == machine ? TimeSpan.FromSeconds(1) : TimeSpan.FromHours(1));
            cluster.Store.Delete(1);
            (machine.Checkpoints, machine.IsBootConfirmed) = (new(), false);

            run.Check(run.Loop.RunUntil(() => machine.Agent is { Process.IsAlive: true, Core: { } core } && core.Readiness.Check().IsReady,
                TimeSpan.FromMinutes(1)), "the node becomes ready");
            run.Check(machine.Agent.Core!.Fold.State.Pools.Values.All(pool => pool.Cidr != old), $"no pool has {old} by then");
        });
}
