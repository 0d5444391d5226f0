using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;
using Xunit.Abstractions;

namespace Fabric.Cluster.Tests;

public sealed class ClusterTests(ITestOutputHelper output)
{
    private static readonly ClusterSettings Settings = new("test", TimeSpan.FromSeconds(10), null, TimeSpan.FromMinutes(10), PodCidr.SourceFabric,
        [new(Cidr.Parse("10.244.0.0/16"), 26), new(Cidr.Parse("fd00:10::/48"), 64)],
        [new(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Geneve, 6081)]);

    [Fact]
    public void Nodes_that_start_together_get_distinct_cidrs_and_complete_meshes() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 3).Select(i => new TestNode(store, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        Assert.Single(nodes, n => n.IsHolder);
        foreach (var node in nodes)
        {
            var cidrs = node.Mesh!.Joined.Values.SelectMany(v => v.PodCidrs).ToList();
            Assert.Equal(6, cidrs.Distinct().Count());
            Assert.Equal(3, cidrs.Count(c => c.IsV6));
        }
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void A_singleton_that_is_killed_is_replaced_within_twice_the_lease_duration() => SimulatedLoop.Run(async time =>
    {
        var shared = new MemoryClusterStore();
        var stores = Enumerable.Range(0, 3).Select(_ => new Deadly(shared)).ToList();
        var nodes = stores.Select((s, i) => new TestNode(s, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        var killed = nodes.FindIndex(n => n.IsHolder);
        stores[killed].Kill();
        var at = time.Elapsed;
        await Until(time, () => nodes.Where((_, i) => i != killed).Any(n => n.IsHolder));
        Assert.True(time.Elapsed - at <= 2 * Settings.LeaseDuration, $"took {time.Elapsed - at}");
        var members = Members(shared, time);
        await Until(time, async () =>
            (await members.ReadAsync(default)).State.Members[nodes[killed].Name].State == MemberState.Unreachable);
        output.WriteLine($"another holder after {(time.Elapsed - at).TotalSeconds:0.0} s");
        Assert.Equal(2, (await members.ReadAsync(default)).State.Up.Count());
        Assert.All(nodes.Where((_, i) => i != killed), n => Assert.Equal(3, n.Mesh!.Joined.Count));
        await StopAsync(nodes.Where((_, i) => i != killed), runs.Where((_, i) => i != killed));
    });

    [Fact]
    public void A_leader_that_stops_gracefully_is_replaced_at_once() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 3).Select(i => new TestNode(store, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        var stopped = nodes.FindIndex(n => n.IsHolder);
        var at = time.Elapsed;
        await nodes[stopped].StopAsync();
        await runs[stopped];
        await Until(time, () => nodes.Any(n => n.IsHolder));
        Assert.True(time.Elapsed - at < TimeSpan.FromSeconds(1), $"took {time.Elapsed - at}");
        Assert.IsType<LeaseRenewalResult.Stopped>(nodes[stopped].LeaseEnd);
        await StopAsync(nodes.Where((_, i) => i != stopped), runs.Where((_, i) => i != stopped));
    });

    [Fact]
    public void The_singleton_actors_run_on_the_leader_and_stop_before_the_next_leader_starts_them() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 2).Select(i => new TestNode(store, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 2));
        var (first, second) = nodes[0].IsHolder ? (0, 1) : (1, 0);
        string[] singletons = ["/user/singletons/membership:test", "/user/singletons/mesh:default", "/user/singletons/podcidr:test"];
        // These have nothing to do here. They are in memory while their streams are read.
        string[] idle = ["/user/singletons/networks:test", "/user/singletons/address-places:test"];
        Assert.Equal(singletons, ActorsOf(first).Except(idle).Order(StringComparer.Ordinal));
        Assert.Empty(ActorsOf(second));
        await nodes[first].StopAsync();
        await Until(time, () => nodes[second].IsHolder);
        Assert.Empty(ActorsOf(first));
        await Until(time, () => !singletons.Except(ActorsOf(second)).Any());
        await nodes[second].StopAsync();
        await Task.WhenAll(runs);
        Assert.Empty(ActorsOf(second));

        IEnumerable<string> ActorsOf(int node) => nodes[node].Actors.Entities().Where(a => a.IsAlive).Select(a => a.Path);
    });

    [Fact]
    public void The_leader_completes_an_operator_command_sent_to_any_node() => SimulatedLoop.Run(async time =>
    {
        var shared = new MemoryClusterStore();
        var stores = Enumerable.Range(0, 3).Select(_ => new Deadly(shared)).ToList();
        var nodes = stores.Select((s, i) => new TestNode(s, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        var dead = nodes.FindIndex(n => !n.IsHolder);
        stores[dead].Kill();
        var members = Members(shared, time);
        await Until(time, async () => (await members.ReadAsync(default)).State.Members[nodes[dead].Name].State == MemberState.Unreachable);
        Assert.Equal(3, nodes.First(n => n.IsHolder).Mesh!.Joined.Count);
        var before = time.Elapsed;
        // Half of it only, as if the agent that was asked had died then.
        Assert.IsType<AskResult.Replied>(await ClusterActors.Start(shared, time, "operator").Membership.AskAsync(
            new Membership.Command.Remove(nodes[dead].Name, null, IsForced: false, "test"), default));
        await Until(time, () => nodes.Where((_, i) => i != dead).All(n => n.Mesh!.Joined.Count == 2 && n.PodCidrs!.Assigned.Count == 2));
        Assert.True(time.Elapsed - before < TimeSpan.FromSeconds(1), $"took {time.Elapsed - before}");
        await Until(time, async () => (await shared.ReadLeasesAsync(NodeLeaseRecord.Prefix, default)).Length == 2);
        await StopAsync(nodes.Where((_, i) => i != dead), runs.Where((_, i) => i != dead));
    });

    [Fact]
    public void A_mesh_contains_exactly_the_nodes_with_addresses_in_its_network() => SimulatedLoop.Run(async time =>
    {
        var settings = Settings with { Quarantine = TimeSpan.FromMinutes(1) };
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, 3).Select(i => new TestNode(store, time, i, settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        var blue = new NetworkName("blue");
        var mesh = new ClusterProjection<VtepMesh.State>(
            new VtepMesh(), VtepMesh.Id(blue, new Vni(4096)), store, ClusterEvents.Catalog, time);
        var networks = new ClusterProjection<VirtualNetworks.State>(
            new VirtualNetworks(), VirtualNetworks.Id("test"), store, ClusterEvents.Catalog, time);
        var entities = ClusterActors.Start(store, time, "operator");
        var (first, second) = (new NodeRef(nodes[0].Name, "uid-0"), new NodeRef(nodes[1].Name, "uid-1"));
        await DoAsync(new VirtualNetworks.Command.Create(blue, null,
            [new NetworkSubnet(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [], 25)], new Vni(1), []));
        await DoAsync(new VirtualNetworks.Command.AllocateBlocks(blue, first));
        await DoAsync(new VirtualNetworks.Command.ClaimAddress(
            blue, second, AttachmentId.Parse("c0ffee/eth0"), IpAddress.Parse("10.9.0.200")));
        await Until(time, async () => await MeshAsync() is ["node-0000 10.9.0.0/25", "node-0001 10.9.0.200/32"]);

        await DoAsync(new VirtualNetworks.Command.ReleaseNodeBlocks(blue, first, "its last pod is gone"));
        await Until(time, async () => await MeshAsync() is ["node-0001 10.9.0.200/32"]);
        // Nobody but who held it has the block before the holder says that it has rested.
        var returned = time.Elapsed;
        Assert.IsType<AskResult.Rejected>(await AskAsync(new VirtualNetworks.Command.AllocateBlocks(blue, second)));
        await Until(time, async () => !(await networks.ReadAsync(default)).State.Quarantined().Any());
        Assert.InRange(time.Elapsed - returned, settings.Quarantine, settings.Quarantine + TimeSpan.FromSeconds(5));

        await nodes[1].StopAsync();
        Assert.IsType<AskResult.Replied>(await entities.Membership.AskAsync(
            new Membership.Command.Remove(nodes[1].Name, null, IsForced: true, "test"), default));
        await Until(time, async () => (await networks.ReadAsync(default)).State.Networks[blue].Claims.IsEmpty && (await MeshAsync()).Length == 0);
        await DoAsync(new VirtualNetworks.Command.Delete(blue));
        await Until(time, async () => (await networks.ReadAsync(default)).State.Deleted.IsEmpty);
        await StopAsync(nodes.Where(n => n != nodes[1]), runs);

        Task<AskResult> AskAsync(VirtualNetworks.Command command) => entities.Get(VirtualNetworks.Stream).AskAsync(command, default);

        async Task DoAsync(VirtualNetworks.Command command) => Assert.IsType<AskResult.Replied>(await AskAsync(command));

        async Task<string[]> MeshAsync() =>
            [.. (await mesh.ReadAsync(default)).State.Joined.Values.Select(j => $"{j.Node} {string.Join(",", j.PodCidrs)}")];
    });

    [Fact]
    public void After_the_removal_timeout_a_member_leaves_the_mesh_and_keeps_its_cidr() => SimulatedLoop.Run(async time =>
    {
        var settings = Settings with { RemovalAfter = TimeSpan.FromMinutes(2) };
        var shared = new MemoryClusterStore();
        var stores = Enumerable.Range(0, 3).Select(_ => new Deadly(shared)).ToList();
        var nodes = stores.Select((s, i) => new TestNode(s, time, i, settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        var dead = nodes.FindIndex(n => !n.IsHolder);
        stores[dead].Kill();
        var killed = time.Elapsed;
        var holder = nodes.First(n => n.IsHolder);
        await Until(time, () => holder.Mesh!.Joined.Count == 2);
        Assert.InRange(time.Elapsed - killed, TimeSpan.FromMinutes(2), TimeSpan.FromMinutes(2) + 2 * settings.LeaseDuration);
        Assert.Equal(3, holder.PodCidrs!.Assigned.Count);
        await StopAsync(nodes.Where((_, i) => i != dead), runs.Where((_, i) => i != dead));
    });

    [Fact]
    [Trait("Tier", "all")]
    public void A_thousand_nodes_that_join_at_once_are_a_few_commits_of_at_most_a_mebibyte() => SimulatedLoop.Run(async time =>
    {
        const int Nodes = 1_000;
        var store = new MemoryClusterStore();
        var nodes = Enumerable.Range(0, Nodes).Select(i => new TestNode(store, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync(follows: n.Name.Value.EndsWith('7'))).ToList();
        await Until(time, () => nodes.Where(n => n.Name.Value.EndsWith('7')).All(n => n.Mesh?.Joined.Count == Nodes));
        output.WriteLine($"{Nodes} nodes: {store.Commits} commits, the largest {store.LargestCommitBytes} bytes, "
            + $"after {time.Elapsed.TotalSeconds:0.00} s of virtual time");
        Assert.InRange(store.Commits, 1, 20);
        Assert.InRange(store.LargestCommitBytes, 1, ClusterStoreLimits.MaxCommitBytes);
        var assigned = nodes.First(n => n.PodCidrs is not null).PodCidrs!.Assigned.Values;
        Assert.Equal(2 * Nodes, assigned.SelectMany(a => a.Cidrs).Distinct().Count());
        await StopAsync(nodes, runs);
    });

    [Fact]
    public void Nodes_with_one_sqlite_file_get_distinct_cidrs_and_complete_meshes() => SimulatedLoop.Run(async time =>
    {
        using var file = new StoreFile();
        var stores = Enumerable.Range(0, 3).Select(_ => SqliteClusterStore.Open(file.Path, "default", time)).ToList();
        var nodes = stores.Select((s, i) => new TestNode(s, time, i, Settings)).ToList();
        var runs = nodes.Select(n => n.RunAsync()).ToList();
        await Until(time, () => nodes.All(n => n.Mesh?.Joined.Count == 3));
        Assert.Single(nodes, n => n.IsHolder);
        foreach (var node in nodes)
            Assert.Equal(6, node.Mesh!.Joined.Values.SelectMany(v => v.PodCidrs).Distinct().Count());
        var first = nodes.FindIndex(n => n.IsHolder);
        await nodes[first].StopAsync();
        await Until(time, () => nodes.Any(n => n.IsHolder));
        await StopAsync(nodes, runs);
        foreach (var store in stores)
            await store.DisposeAsync();
    });

    [Fact]
    public void A_controller_that_loops_is_slowed_and_reported_until_it_stops() => SimulatedLoop.Run(async time =>
    {
        DrainLoop? loop = null;
        var node = new TestNode(new MemoryClusterStore(), time, 0, Settings) { ExtraControllers = [term => loop = new DrainLoop(term)] };
        var run = node.RunAsync();
        await Until(time, () => node.Status?.Faults.Any(fault => fault.Contains("membership/test keeps repeating", StringComparison.Ordinal)) == true);

        var before = loop!.Rounds;
        await Task.Delay(30 * RepeatLimiter.Delay, time);
        Assert.InRange(loop.Rounds - before, 25, 30);

        loop.IsStopped = true;
        await Task.Delay(4 * RepeatLimiter.Delay, time);
        Assert.Empty(node.Status!.Faults);
        await StopAsync([node], [run]);
    });

    private static ClusterProjection<Membership.State> Members(IClusterStore store, TimeProvider time) =>
        new(new Membership(), Membership.Id("test"), store, ClusterEvents.Catalog, time);

    private static Task Until(SimulatedTime time, Func<bool> condition) =>
        Until(time, () => Task.FromResult(condition()));

    // Bounded by the loop's limit of virtual time.
    private static async Task Until(SimulatedTime time, Func<Task<bool>> condition)
    {
        while (!await condition())
            await Task.Delay(TimeSpan.FromMilliseconds(10), time);
    }

    private static async Task StopAsync(IEnumerable<TestNode> nodes, IEnumerable<Task> runs)
    {
        foreach (var node in nodes)
            await node.StopAsync();
        await Task.WhenAll(runs);
    }

    /// <summary>Drains and undrains the first member in turn, and asks for the next round.</summary>
    private sealed class DrainLoop(LeaderTerm term) : ISingletonController
    {
        public int Rounds { get; private set; }

        public bool IsStopped { get; set; }

        public Task WatchAsync(CancellationToken cancellationToken) => Task.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken);

        public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
        {
            if (IsStopped || term.Members.Members.IsEmpty)
                return null;
            var command = new Membership.Command.Drain(term.Members.Members.Keys.First(), IsDrained: ++Rounds % 2 == 1, "a loop");
            await term.Entities.Membership.AskAsync(command, cancellationToken);
            term.Changed.Raise();
            return null;
        }
    }
}
