namespace Fabric.Remoting.Tests;

/// <summary>Agents beyond the seats are no members, and the members hear of them all the same.</summary>
public sealed class ClientTests : ClusterBench
{
    [Fact]
    [Trait("Tier", "all")]
    public async Task Members_report_a_client_as_reachable_until_it_dies()
    {
        var members = await Task.WhenAll(Enumerable.Range(1, 2).Select(n => StartAsync($"node-{n}", seats: 2)));
        await AssertOneAsync(members);
        var client = await StartAsync("node-3", seats: 2);

        await Wait.UntilAsync(() =>
            members.All(m => m.Cluster.ReachableNodes?.Order().SequenceEqual(["node-1", "node-2", "node-3"]) == true) && client.Cluster.IsReachable,
            () => $"{Heard(members)}; {Story([.. members, client])}");
        Assert.Null(client.Cluster.ReachableNodes);
        Assert.Equal(["node-1", "node-2"], client.Cluster.LeaderCandidates.Order());
        Assert.Equal(2, members[0].Cluster.Members.Length);

        client.Kill();
        await Wait.UntilAsync(() => members.All(m => m.Cluster.ReachableNodes?.Order().SequenceEqual(["node-1", "node-2"]) == true), () => Heard(members));
    }

    [Fact]
    public async Task A_client_fails_over_when_its_member_stops()
    {
        var members = await Task.WhenAll(Enumerable.Range(1, 3).Select(n => StartAsync($"node-{n}", seats: 3)));
        await AssertOneAsync(members);
        var client = await StartAsync("node-4", seats: 3);
        await Wait.UntilAsync(() => members.All(m => m.Cluster.ReachableNodes?.Contains("node-4") == true), () => Heard(members));

        await members[0].DisposeAsync();

        await Wait.UntilAsync(() => members.Skip(1).All(m => m.Cluster.ReachableNodes is { } heard && heard.Contains("node-4") && !heard.Contains("node-1"))
            && client.Cluster.IsReachable, () => Heard(members));
    }

    [Fact]
    [Trait("Tier", "all")]
    public async Task A_client_connects_to_at_most_three_members()
    {
        var members = await Task.WhenAll(Enumerable.Range(1, 6).Select(n => StartAsync($"node-{n}", seats: 6)));
        await AssertOneAsync(members);

        var client = await StartAsync("node-7", seats: 6);

        await Wait.UntilAsync(() => members.All(m => m.Cluster.ReachableNodes?.Contains("node-7") == true), () => Heard(members));
        Assert.InRange(Network.DialedBy(client.Port), 1, 3);
    }

    private static string Heard(TestAgent[] members) =>
        string.Join("; ", members.Select(m => $"{m.Node} hears {string.Join(' ', m.Cluster.ReachableNodes?.Order().ToArray() ?? [])}"));
}
