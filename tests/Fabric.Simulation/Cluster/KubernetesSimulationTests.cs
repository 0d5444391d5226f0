namespace Fabric.Simulation;

/// <summary>The same clusters in trouble, with the Kubernetes store's own code under them.</summary>
public sealed class KubernetesSimulationTests
{
    [Theory]
    [SeedParts(20)]
    public void A_cluster_on_the_Kubernetes_API_keeps_its_promises_whatever_happens_to_it(int part, int parts) =>
        Seeds.RunParallel($"{nameof(KubernetesSimulationTests)}.{nameof(A_cluster_on_the_Kubernetes_API_keeps_its_promises_whatever_happens_to_it)}",
            ClusterSimulationTests.SeedCount, run => new ClusterScenario(run, StoreKind.Kubernetes).Play(), part, parts);

    [Fact]
    public void Virtual_networks_on_the_Kubernetes_API_end_in_step() =>
        Seeds.RunParallel($"{nameof(KubernetesSimulationTests)}.{nameof(Virtual_networks_on_the_Kubernetes_API_end_in_step)}",
            NetworkSimulationTests.SeedCount, run => new NetworkScenario(run, store: StoreKind.Kubernetes).Play());
}
