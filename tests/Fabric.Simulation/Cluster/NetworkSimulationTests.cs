namespace Fabric.Simulation;

/// <summary>Virtual networks in a cluster that keeps failing.</summary>
[Trait("Feature", "virtual-networks")]
public sealed class NetworkSimulationTests
{
    /// <summary>For each store. <see cref="KubernetesSimulationTests"/> runs the other half.</summary>
    internal const int SeedCount = 60;

    [Fact]
    public void Networks_stay_apart_and_are_left_whatever_happens() =>
        Seeds.RunParallel($"{nameof(NetworkSimulationTests)}.{nameof(Networks_stay_apart_and_are_left_whatever_happens)}", SeedCount,
            run => new NetworkScenario(run).Play());

    [Fact]
    public void Networks_of_objects_stay_apart_and_go_with_their_objects_whatever_happens() =>
        Seeds.RunParallel($"{nameof(NetworkSimulationTests)}.{nameof(Networks_of_objects_stay_apart_and_go_with_their_objects_whatever_happens)}", 30,
            run => new NetworkScenario(run, hasObjects: true).Play());

    [Fact]
    public void Pods_wait_for_a_missing_uplink_concurrently() =>
        Seeds.RunParallel($"{nameof(NetworkSimulationTests)}.{nameof(Pods_wait_for_a_missing_uplink_concurrently)}", 3,
            run => new NetworkScenario(run).PlayMissingUplink());
}
