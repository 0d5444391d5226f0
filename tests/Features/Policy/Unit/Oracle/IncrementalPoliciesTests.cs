using Fabric.Datapath.Reconcile;
using Fabric.TestSetup;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Policies that have followed any changes are those of an agent that has just read everything.</summary>
[Trait("Feature", "policies")]
public sealed class IncrementalPoliciesTests
{
    private const int Changes = 2_500;

    [Theory]
    [Trait("Tier", "all")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void After_each_change_rules_and_flows_are_those_of_a_fresh_start(int seed)
    {
        var random = new Random(seed);
        var cluster = new RandomObjects(random).Cluster(new RandomPolicies(random));
        var changes = new RandomChanges(random);
        var grown = CompiledCluster.Of(cluster, LabNode.All);
        var switches = LabNode.All.Select(node => new LabSwitch(node)).ToArray();
        for (var step = 0; step < Changes; step++)
        {
            var (set, removed) = changes.Next(cluster);
            var what = $"seed {seed}, change {step}: {(set ?? removed)!.Key()} {(set is null ? "removed" : "set")}";
            cluster = set is null ? cluster.Without(removed!) : cluster.With(set);
            if (set is null)
                grown.Remove(removed!);
            else
                grown.Set(set);
            grown.Settle(what);
            var at = random.One(switches);
            if (step % 10 == 0)
                Assert.True(grown.Restart(at.Node, cluster).IsEmpty, $"{what}: a restarted agent journals what is known already");
            var fresh = CompiledCluster.Of(cluster, at.Node)[at.Node].State;
            AssertEqual(PolicyStateText.WithoutIds(fresh), PolicyStateText.WithoutIds(grown[at.Node].State), what);
            var before = at.State;
            at.Update(cluster, grown[at.Node].State);
            if (!ReferenceEquals(before, at.State))
                AssertEqual(Texts(LabSwitch.FlowsOf(AgentTestOptions.NewFlowPlan(), at.State)), Texts(at.Flows), what);
            if (step % 50 == 0)
                AssertVerdicts(cluster, grown, switches, random, what);
        }
    }

    /// <summary>Rules that came late have high numbers, which place their flows elsewhere.</summary>
    private static void AssertVerdicts(ApiObjects cluster, CompiledCluster grown, IReadOnlyCollection<LabSwitch> switches, Random random, string what)
    {
        foreach (var at in switches)
            at.Update(cluster, grown[at.Node].State);
        var (trial, connections) = (new Trial(cluster, grown, switches), new RandomConnections(random, cluster));
        for (var i = 0; i < 10; i++)
        {
            if (connections.Next() is { } connection && trial.Difference(connection) is not null)
                Assert.Fail($"{what}: {trial.Explain(connection)}");
        }
    }

    private static IReadOnlyList<string> Texts(IEnumerable<PlannedFlow> flows) => [.. flows.Select(flow => flow.Text.Text)];

    private static void AssertEqual(IReadOnlyList<string> expected, IReadOnlyList<string> actual, string what)
    {
        if (expected.SequenceEqual(actual))
            return;
        Assert.Fail($"{what}\nonly after a fresh start:\n{string.Join('\n', expected.Except(actual))}\nonly after the change:\n{string.Join('\n', actual.Except(expected))}");
    }
}
