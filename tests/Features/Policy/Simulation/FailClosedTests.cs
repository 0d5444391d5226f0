namespace Fabric.Simulation;

[Trait("Feature", "policies")]
public sealed class FailClosedTests
{
    [Fact]
    public void No_forbidden_packet_passes_while_one_or_two_things_are_missing() => Seeds.RunParallel(
        $"{nameof(FailClosedTests)}.{nameof(No_forbidden_packet_passes_while_one_or_two_things_are_missing)}", 100, run => new FailClosedScenario(run).Play());
}
