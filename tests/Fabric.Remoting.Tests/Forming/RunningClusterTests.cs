using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Configuration;
using Fabric.Cluster;
using Fabric.Lab;
using Fabric.Messages;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>What a cluster goes through while it runs.</summary>
public sealed class RunningClusterTests : ClusterBench
{
    [Fact]
    public async Task Partitioned_agents_rejoin_when_the_partition_heals()
    {
        var agents = await StartAsync(5);
        await AssertOneAsync(agents);
        var (minority, majority) = (agents[..2], agents[2..]);
        var downed = minority.Select(a => a.Cluster.Status.System).ToArray();

        Network.Cut([.. minority.Select(a => a.Port)]);
        await AssertOneAsync(majority);
        await Wait.UntilAsync(() => downed.All(s => s!.WhenTerminated.IsCompleted), () => $"the minority gives up: {Story(agents)}");
        Assert.All(majority, a => Assert.Equal(1, a.Cluster.Status.Epoch));
        Network.Heal();

        await AssertOneAsync(agents);
        Assert.Equal(1, agents[0].Cluster.Status.Epoch);
    }

    [Fact]
    public async Task The_cluster_survives_a_store_outage()
    {
        var agents = await StartAsync(3);
        await AssertOneAsync(agents);
        var systems = agents.Select(a => a.Cluster.Status.System).ToArray();

        foreach (var agent in agents)
            agent.Store.IsAway = true;
        await Wait.UntilAsync(() => Reports.Count(r => r.Contains("can't be watched", StringComparison.Ordinal)) == 3, () => Story(agents));
        foreach (var agent in agents)
            agent.Store.IsAway = false;
        agents = [.. agents, await StartAsync("node-4")];

        await AssertOneAsync(agents);
        Assert.Equal(systems, agents[..3].Select(a => a.Cluster.Status.System));
    }

    [Fact]
    public async Task All_agents_agree_on_the_leader_before_a_dead_member_is_downed()
    {
        // Nobody is ever judged.
        var patient = Echo.Options with { Overrides = Settings("akka.cluster.split-brain-resolver.stable-after = 1h") };
        var agents = await Task.WhenAll(Enumerable.Range(1, 4).Select(n => StartAsync($"node-{n}", system: patient)));
        await AssertOneAsync(agents);
        var order = agents[0].Cluster.LeaderCandidates;
        Assert.Equal(4, order.Length);
        await UntilCandidatesAsync(agents, order);

        var dead = agents.Single(a => a.Node == order[0]);
        dead.Kill();
        var alive = agents.Where(a => a != dead).ToArray();
        await UntilCandidatesAsync(alive, order[1..]);
        Assert.All(alive, a => Assert.Equal(4, a.Cluster.Members.Length));

        var returned = await StartAsync(dead.Node, dead.Port, system: patient);
        await UntilCandidatesAsync([.. alive, returned], [.. order[1..], dead.Node]);
    }

    [Fact]
    public async Task A_member_with_a_lower_format_level_is_the_last_candidate_for_leader()
    {
        var earlier = await StartAsync("node-1", format: FormatLevel.First);
        await AssertOneAsync(earlier);
        var next = await StartAsync("node-2");
        await AssertOneAsync(earlier, next);
        var last = await StartAsync("node-3");
        await AssertOneAsync(earlier, next, last);

        await UntilCandidatesAsync([earlier, next, last], ["node-2", "node-3", "node-1"]);
    }

    [Fact]
    public async Task Agents_join_before_a_dead_member_is_downed()
    {
        var patient = Echo.Options with { Overrides = Settings("akka.cluster.split-brain-resolver.stable-after = 1h") };
        var agents = await Task.WhenAll(Enumerable.Range(1, 3).Select(n => StartAsync($"node-{n}", system: patient)));
        await AssertOneAsync(agents);
        agents[2].Kill();
        await Wait.UntilAsync(() => agents[0].Cluster.Members.Any(m => !m.IsReachable), () => Story(agents));

        var late = await StartAsync("node-4", system: patient);

        await Wait.UntilAsync(() => late.Cluster.Status is { IsUp: true, Epoch: 1 }, () => Story([late]));
        Assert.Contains(agents[0].Cluster.Members, m => m is { Node: "node-3", IsReachable: false });
    }

    [Fact]
    public async Task Agents_that_stop_together_do_not_wait_for_each_other()
    {
        var polite = Echo.Options with { Overrides = Settings("akka.coordinated-shutdown.phases.cluster-exiting.timeout = 1h") };
        var agents = await Task.WhenAll(Enumerable.Range(1, 4).Select(n => StartAsync($"node-{n}", system: polite)));
        await AssertOneAsync(agents);

        agents[0].Kill();
        await Task.WhenAll(agents[1..].Select(a => a.DisposeAsync().AsTask())).WaitAsync(Wait.Deadline);
    }

    [Fact]
    [Trait("Tier", "all")]
    public async Task Two_sides_that_have_downed_each_other_merge_again()
    {
        // Each part takes itself for the majority.
        ClusterSystemOptions Following(string node) =>
            Echo.Options with { Overrides = Settings($"akka.cluster.split-brain-resolver.keep-majority.role = \"node={node}\"") };
        var agents = await Task.WhenAll(
            Enumerable.Range(1, 4).Select(n => StartAsync($"node-{n}", seats: 4, system: Following(n <= 2 ? "node-1" : "node-3"))));
        await AssertOneAsync(agents);
        Network.Cut([.. agents[..2].Select(a => a.Port)]);
        await Wait.UntilAsync(() => Reports.Any(r => r.Contains("has split", StringComparison.Ordinal)), () => Story(agents));
        Network.Heal();

        await AssertOneAsync(agents);
        Assert.Equal(1, agents[0].Cluster.Status.Epoch);
    }

    [Fact]
    [Trait("Tier", "all")]
    public async Task An_agent_welcomed_by_a_leaving_member_restarts_its_join()
    {
        var members = await StartAsync(2);
        await AssertOneAsync(members);
        // Of the same cluster, as far as the store tells, and of another part of it.
        var (leaving, _) = await PortFixture.StartAsync(await TestPeer.CertificatesAsync(Store, node: "node-0"),
            Echo.Options with { Overrides = Settings("akka.cluster { leader-actions-interval = 1h, allow-weakly-up-members = off }") });
        leaving.Cluster.Join(leaving.Cluster.SelfAddress);
        var seat = new SlotRecord("node-0", "i", leaving.Cluster.SelfAddress.ToString(), leaving.Cluster.SelfUniqueAddress.Uid, 1);
        var version = await SeatAsync(seat, 0);
        using var reserved = new ReservedPort();
        var port = reserved.Number;
        Network.Cut(port, leaving.Cluster.SelfAddress.Port!.Value);
        var late = await StartAsync("node-3", port);
        await Wait.UntilAsync(() => leaving.Cluster.State.Members.Any(m => m.Address.Port == port), () => Story([late]));

        await SeatAsync(new SlotRecord("node-0", "i"), version);
        await leaving.DisposeAsync();
        Network.Heal();

        await AssertOneAsync([.. members, late]);
        Assert.Equal(1, late.Cluster.Status.Epoch);
    }

    [Fact]
    public async Task An_agent_is_a_client_until_a_member_slot_becomes_free()
    {
        Lease = ShortLease;
        var members = await Task.WhenAll(StartAsync("node-1", seats: 2), StartAsync("node-2", seats: 2));
        await AssertOneAsync(members);
        var client = await StartAsync("node-3", seats: 2);
        await Wait.UntilAsync(() => client.Cluster.Status is { System: not null, Members.Length: 2 }, () => Story([client]));
        Assert.Null(client.Cluster.Status.Slot);
        foreach (var member in members)
        {
            var receptionist = ClusterClientReceptionist.Get(member.Cluster.Status.System);
            receptionist.RegisterService(await member.Cluster.Status.System!.ActorSelection(Echo.Path).ResolveOne(Wait.Deadline));
        }

        var contacts = client.Cluster.Status.Members.Select(m => new RootActorPath(m) / "system" / "receptionist").ToImmutableHashSet();
        var actor = client.Cluster.Status.System!.ActorOf(
            ClusterClient.Props(ClusterClientSettings.Create(client.Cluster.Status.System).WithInitialContacts(contacts)));
        Assert.Equal("hello", await actor.Ask<string>(new ClusterClient.Send(Echo.Path, "hello"), Wait.Deadline));
        members[0].Kill();

        await AssertOneAsync(members[1], client);
    }

    [Fact]
    public async Task Certificates_are_renewed_and_their_authority_replaced_while_messages_flow()
    {
        var agents = await StartAsync(3);
        await AssertOneAsync(agents);
        var systems = agents.Select(a => a.Cluster.Status.System!).ToArray();
        var authority = agents[0].Certificates.Current.Trusted.Single().Thumbprint;
        using var done = new CancellationTokenSource();
        var flow = agents.Select((a, i) => Task.Run(() => AskAsync(systems[i], agents[(i + 1) % 3], done.Token))).ToArray();

        await agents[0].Certificates.RotateAuthorityAsync(CancellationToken.None);
        for (var hour = 0; hour < 48; hour++)
        {
            Time.Advance(TimeSpan.FromHours(1));
            await Task.WhenAll(agents.Select(a => a.Certificates.RefreshAsync(CancellationToken.None)));
            // New connections each six hours, with whatever certificates the agents have then.
            if (hour % 6 == 0)
                await AssertConnectsAsync(agents[0], agents[1]);
        }
        await done.CancelAsync();

        Assert.All(await Task.WhenAll(flow), count => Assert.True(count > 0));
        Assert.NotEqual(authority, agents[2].Certificates.Current.Trusted.Single().Thumbprint);
        await AssertOneAsync(agents);
        Assert.Equal(systems, agents.Select(a => a.Cluster.Status.System));
    }

    /// <returns>The version of the last seat's lease.</returns>
    private async Task<long> SeatAsync(SlotRecord record, long version)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(record, RemotingJson.Default.SlotRecord);
        var outcome = await Store.PutLeaseAsync(SlotRecord.LeaseName(99), json, Lease, version, CancellationToken.None);
        return Assert.IsType<LeaseOutcome.Done>(outcome).Version;
    }

    private static Config Settings(string own) => ConfigurationFactory.ParseString(own).WithFallback(TestSettings.Fast);

    private Task UntilCandidatesAsync(TestAgent[] agents, ImmutableArray<string> expected) => Wait.UntilAsync(
        () => agents.All(a => a.Cluster.LeaderCandidates.SequenceEqual(expected)),
        () => $"{string.Join(' ', expected)}: {string.Join("; ", agents.Select(a => $"{a.Node} {string.Join(' ', a.Cluster.LeaderCandidates)}"))}"
            + $"\n{Story(agents)}");

    /// <returns>How many questions were answered; one that is not fails the test.</returns>
    private static async Task<int> AskAsync(ActorSystem from, TestAgent to, CancellationToken done)
    {
        var echo = from.ActorSelection($"{AkkaCluster.Get(to.Cluster.Status.System!).SelfAddress}{Echo.Path}");
        var count = 0;
        for (; !done.IsCancellationRequested; count++)
            Assert.Equal($"{count}", await echo.Ask<string>($"{count}", Wait.Deadline, CancellationToken.None));
        return count;
    }

    private static async Task AssertConnectsAsync(TestAgent from, TestAgent to)
    {
        await using var connection = await TlsHandshake.ConnectAsync(
            await TestPeer.ConnectAsync(to.Port), IPAddress.Loopback, TestPeer.Setup(from.Certificates), CancellationToken.None);
        Assert.True(connection.IsMutuallyAuthenticated);
    }
}
