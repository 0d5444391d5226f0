using Akka.Actor;

namespace Fabric.Remoting.Tests;

/// <summary>A partition settles, leaves the reachable agents answering, and heals.</summary>
public sealed class PartitionTests : ClusterBench
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [Trait("Tier", "release")]
    public async Task One_end_of_a_broken_path_is_a_client_until_it_heals(bool isForwardCut, bool isReverseCut)
    {
        var agents = await StartAsync(3);
        await AssertOneAsync(agents);
        agents = [.. agents.OrderBy(a => a.Cluster.Status.Slot)];
        var (a, b, third) = (agents[0].Port, agents[1].Port, agents[2]);

        Network.Block((from, to) => isForwardCut && (from, to) == (a, b) || isReverseCut && (from, to) == (b, a));

        await Wait.UntilAsync(() => third.Members.Length == 2 && third.Cluster.Status.Partitioned.Length == 1 && third.Cluster.ReachableNodes?.Count == 3
            && agents.All(agent => agent.Cluster.IsReachable) && agents.Count(agent => agent.Cluster.Status.IsUp) == 2, () => Story(agents));
        var systems = agents.Select(agent => agent.Cluster.Status.System).ToArray();
        Assert.Equal([agents[1].Node], AgentObservation.DisconnectedFrom(agents[0].Node, third.Cluster.Status.Partitioned).ToArray());
        foreach (var end in agents[..2])
            await Task.WhenAll(AssertAnswersAsync(third, end), AssertAnswersAsync(end, third));

        Network.Heal();

        await AssertOneAsync(agents);
        Assert.Equal(systems, agents.Select(agent => agent.Cluster.Status.System));
        await Wait.UntilAsync(() => agents.All(agent => agent.Cluster is { Status.Partitioned.IsEmpty: true, IsConnectedClient: false }), () => Story(agents));
    }

    [Fact]
    [Trait("Tier", "all")]
    public async Task Agents_that_lose_the_majority_and_the_store_still_answer_each_other()
    {
        Lease = ShortLease;
        var agents = await StartAsync(5);
        await AssertOneAsync(agents);
        var (survivors, downed) = (agents[..2], agents.Select(a => a.Cluster.Status.System).ToArray());

        Array.ForEach(survivors, a => a.Store.IsAway = true);
        Array.ForEach(agents[2..], a => a.Kill());

        await Wait.UntilAsync(() => survivors.All(a => a.Cluster.Status.System is { } system && !downed.Contains(system)), () => Story(survivors));
        await AssertAnswersAsync(survivors[0], survivors[1]);
        Array.ForEach(survivors, a => a.Store.IsAway = false);
        await AssertOneAsync(survivors);
    }

    [Fact]
    [Trait("Tier", "release")]
    public void Each_end_of_a_broken_path_reports_only_the_other()
    {
        AgentObservation[] members = [Member("a", "b"), Member("b", "a"), Member("c")];

        Assert.Equal(["b", "a", ""], members.Select(m => string.Join(',', AgentObservation.DisconnectedFrom(m.Node, members))));

        static AgentObservation Member(string node, params string[] from) => new(node, Address.AllSystems, 0, true, "up", [.. from], default);
    }

    /// <summary>Akka drops messages while a connection to a replaced system is gated, so the question is repeated.</summary>
    private Task AssertAnswersAsync(TestAgent from, TestAgent to)
    {
        Task<string>? answer = null;
        return Wait.UntilAsync(() =>
        {
            if (answer is null or { IsFaulted: true } && from.Cluster.Status is { System: { } system } status)
                answer = system.ActorSelection($"{status.AddressOf(to.Node)}{Echo.Path}").Ask<string>("hello", TimeSpan.FromSeconds(2));
            return answer is { IsCompletedSuccessfully: true };
        }, () => $"{to.Node} answers {from.Node}: {Story([from, to])}");
    }
}
