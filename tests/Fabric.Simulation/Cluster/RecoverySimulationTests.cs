namespace Fabric.Simulation;

/// <summary>Clusters whose store is rolled back, emptied or partly deleted.</summary>
public sealed class RecoverySimulationTests
{
    [Theory]
    [SeedParts(10)]
    public void The_nodes_rebuild_the_store(int part, int parts) => Seeds.RunParallel(
        $"{nameof(RecoverySimulationTests)}.{nameof(The_nodes_rebuild_the_store)}",
        100, run => new RecoveryScenario(run, run.Seed % 2 == 0 ? StoreKind.Contract : StoreKind.Kubernetes).Play(), part, parts);
}
