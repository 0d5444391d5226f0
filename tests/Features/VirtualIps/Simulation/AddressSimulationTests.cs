namespace Fabric.Simulation;

/// <summary>Addresses that float between nodes, in a cluster that keeps failing.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressSimulationTests
{
    [Fact]
    public void One_machine_answers_for_each_address_whatever_happens() =>
        Seeds.RunParallel($"{nameof(AddressSimulationTests)}.{nameof(One_machine_answers_for_each_address_whatever_happens)}", 100,
            run => new AddressScenario(run).Play());
}
