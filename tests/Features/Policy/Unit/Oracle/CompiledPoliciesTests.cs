namespace Fabric.Policy.Tests.Oracle;

/// <summary>In random clusters, the flows of all nodes let through what the oracle allows, and nothing else.</summary>
[Trait("Feature", "policies")]
public sealed class CompiledPoliciesTests
{
    private const int Clusters = 550;
    private const int ConnectionsOfEach = 90;

    [Fact]
    public void Every_packet_meets_the_verdict_of_the_API()
    {
        var coverage = new Coverage();
        for (var seed = 1; seed <= (TestTier.IsQuick ? Clusters / 10 : Clusters); seed++)
        {
            var random = new Random(seed);
            var cluster = new RandomObjects(random).Cluster(new RandomPolicies(random));
            var trial = Trial.Of(cluster);
            var connections = new RandomConnections(random, cluster);
            for (var i = 0; i < ConnectionsOfEach; i++)
            {
                if (connections.Next() is not { } connection)
                    continue;
                if (trial.Difference(connection, coverage) is not null)
                    Assert.Fail($"seed {seed}: {trial.Explain(connection)}");
            }
        }
        // Only all seeds reach the rare cases.
        if (TestTier.IsQuick)
            return;
        Assert.True(coverage["connections"] >= 20_000, $"only {coverage["connections"]} connections were judged");
        Assert.Empty(coverage.Rare(ExpectedCoverage.All, 20));
    }
}
