using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Fabric.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>However agents start and end, they are one cluster.</summary>
public sealed class AgentClusterTests : ClusterBench
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Agents_that_start_at_once_form_one_cluster(int count)
    {
        var agents = await StartAsync(count);

        await AssertOneAsync(agents);

        Assert.All(agents, a => Assert.Equal(1, a.Cluster.Status.Epoch));
        Assert.Equal(count, agents.Select(a => a.Cluster.Status.Slot).Distinct().Count());
    }

    [Fact]
    public async Task Agents_that_are_all_killed_and_return_are_one_cluster_again()
    {
        var killed = await StartAsync(3);
        await AssertOneAsync(killed);

        foreach (var agent in killed)
            agent.Kill();
        var returned = await Task.WhenAll(killed.Select(a => StartAsync(a.Node, a.Port)));

        await AssertOneAsync(returned);
        Assert.Equal(killed.Select(a => a.Port), returned.Select(a => a.Port));
        Assert.Equal(2, returned[0].Cluster.Status.Epoch);
    }

    [Fact]
    public async Task A_killed_agent_returns_with_the_same_address_and_slot()
    {
        var agents = await StartAsync(3);
        await AssertOneAsync(agents);
        var (port, seat) = (agents[0].Port, agents[0].Cluster.Status.Slot);

        agents[0].Kill();
        agents[0] = await StartAsync(agents[0].Node, port);

        await AssertOneAsync(agents);
        Assert.Equal((port, seat, 1), (agents[0].Port, agents[0].Cluster.Status.Slot, agents[0].Cluster.Status.Epoch));
    }

    [Fact]
    public async Task A_founder_that_has_died_is_not_waited_for_longer_than_a_lease()
    {
        Lease = ShortLease;
        var founding = """{"epoch":7,"node":"node-0"}"""u8.ToArray();
        Assert.IsType<LeaseOutcome.Done>(await Store.PutLeaseAsync(FoundingRecord.LeaseName, founding, Lease, 0, CancellationToken.None));

        var agents = await StartAsync(3);

        await AssertOneAsync(agents);
        Assert.Equal(8, agents[0].Cluster.Status.Epoch);
    }

    [Fact]
    public async Task A_seed_node_that_dies_does_not_block_joining_agents()
    {
        Lease = ShortLease;
        // It accepts connections, and says nothing.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var member = new SlotRecord("node-0", "i", $"akka.ssl.tcp://fabric@{silent.LocalEndpoint}", 1, 7);
        var record = JsonSerializer.SerializeToUtf8Bytes(member, RemotingJson.Default.SlotRecord);
        var alive = Assert.IsType<LeaseOutcome.Done>(
            await Store.PutLeaseAsync(SlotRecord.LeaseName(0), record, Wait.Deadline, 0, CancellationToken.None));

        var agents = await StartAsync(3);
        using var joining = await silent.AcceptTcpClientAsync().WaitAsync(Wait.Deadline);
        Assert.IsType<LeaseOutcome.Done>(
            await Store.PutLeaseAsync(SlotRecord.LeaseName(0), record, Lease, alive.Version, CancellationToken.None));

        await AssertOneAsync(agents);
        Assert.Equal(8, agents[0].Cluster.Status.Epoch);
        Assert.Contains(Reports, r => r.Contains("epoch 7 ended before this agent finished joining it", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_paused_founder_joins_the_newer_cluster()
    {
        Lease = ShortLease;
        var pause = new TaskCompletionSource();
        var store = new TestStore(Store) { AfterFounding = pause.Task };
        var founder = await StartAsync("node-1", store: store);
        await store.Founded.WaitAsync(Wait.Deadline);
        var others = new[] { await StartAsync("node-2"), await StartAsync("node-3") };
        await AssertOneAsync(others);

        pause.SetResult();

        await AssertOneAsync([founder, .. others]);
        Assert.Equal(2, founder.Cluster.Status.Epoch);
    }

    [Fact]
    public async Task A_stopping_agent_leaves_the_cluster_at_once()
    {
        var agents = await StartAsync(3);
        await AssertOneAsync(agents);

        await agents[0].DisposeAsync();

        await AssertOneAsync(agents[1..]);
        Assert.Equal(1, agents[1].Cluster.Status.Epoch);
    }
}
