using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

[Trait("Feature", "ip-pools")]
public sealed class ClaimObjectTests
{
    [Theory]
    [InlineData(50)]
    [InlineData(500)]
    public void A_burst_of_claims_takes_two_writes_for_each(int count) => Seeds.Run(nameof(A_burst_of_claims_takes_two_writes_for_each), 1, run =>
    {
        var world = new PoolWorld(run);
        world.PutPool("db", Subnets(0, 10), "allocation: Persistent");
        for (var i = 0; i < count; i++)
            world.PutClaim($"db-{i}", "pool: db");

        world.AwaitStatus("podipclaims", $"db-{count - 1}", "Reserved");
        world.Pass(30);

        var writer = world.Cluster.Holder!.Agent.Core!.ReadStatus().Queues.Single(queue => queue.Name == "claim-objects");
        // The finalizer and the status.
        Assert.Equal((2 * count, 0, 0), (writer.Completed, writer.Failures, writer.Depth));
    });
}
