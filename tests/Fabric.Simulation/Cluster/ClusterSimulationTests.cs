namespace Fabric.Simulation;

/// <summary>Whole clusters, from a store that answers when it likes down to each node's flow tables.</summary>
public sealed class ClusterSimulationTests
{
    /// <summary>For each store. <see cref="KubernetesSimulationTests"/> runs the other half.</summary>
    internal const int SeedCount = 1000;

    [Theory]
    [SeedParts(20)]
    public void A_cluster_keeps_its_promises_whatever_happens_to_it(int part, int parts) =>
        Seeds.RunParallel($"{nameof(ClusterSimulationTests)}.{nameof(A_cluster_keeps_its_promises_whatever_happens_to_it)}", SeedCount,
            run => new ClusterScenario(run).Play(), part, parts);
}
