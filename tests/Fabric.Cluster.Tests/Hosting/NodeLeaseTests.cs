using Fabric.Contracts;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Cluster.Tests;

public sealed class NodeLeaseTests
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    private readonly MemoryClusterStore _store = new();
    private readonly List<string> _delays = [];

    [Fact]
    public void A_running_node_with_the_same_name_and_another_uid_keeps_its_lease() => SimulatedLoop.Run(async time =>
    {
        using var end = new CancellationTokenSource();
        var first = Lease("a", "one", time);
        await first.AcquireAsync(end.Token);
        var running = first.RunAsync(end.Token);
        var refusal = await Assert.ThrowsAsync<NodeLeaseException>(() => Lease("a", "two", time).AcquireAsync(end.Token));
        Assert.Equal("name-taken", refusal.Code);
        Assert.Contains("uid one", refusal.Message);
        Assert.Contains("uid two", refusal.Message);
        Assert.True(time.Elapsed < Duration);
        end.Cancel();
        Assert.IsType<LeaseRenewalResult.Stopped>(await running);
    });

    [Fact]
    public void A_silent_node_of_the_same_name_is_replaced_after_the_lease_duration() => SimulatedLoop.Run(async time =>
    {
        await Lease("a", "one", time).AcquireAsync(default);
        var record = await Lease("a", "two", time).AcquireAsync(default);
        Assert.Equal(("two", 2L), (record.Uid, record.Incarnation));
        Assert.InRange(time.Elapsed, Duration, Duration + TimeSpan.FromSeconds(1));
        Assert.Equal("the lease of node a with uid one is still valid; this node joins when it expires, within 10 s", Assert.Single(_delays));
    });

    [Theory]
    [InlineData("a", "two")]
    [InlineData("b", "one")]
    public void A_lease_that_the_leader_shortens_does_not_count_as_renewed(string name, string uid) => SimulatedLoop.Run(async time =>
    {
        var dead = await Lease("a", "one", time).AcquireAsync(default);
        var acquiring = Lease(name, uid, time).AcquireAsync(default);
        await Task.Delay(TimeSpan.FromSeconds(2), time);
        var stored = Assert.Single(await _store.ReadLeasesAsync("", default));

        await _store.PutLeaseAsync(stored.Name, (dead with { IsUnreachable = true }).Encode(), TimeSpan.FromSeconds(1), stored.Version, default);

        Assert.Equal(uid, (await acquiring).Uid);
        Assert.InRange(time.Elapsed, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(4));
    });

    [Fact]
    public void A_copied_state_directory_is_refused_while_the_original_lives() => SimulatedLoop.Run(async time =>
    {
        using var end = new CancellationTokenSource();
        var first = Lease("a", "same", time);
        await first.AcquireAsync(end.Token);
        var running = first.RunAsync(end.Token);
        var refusal = await Assert.ThrowsAsync<NodeLeaseException>(() => Lease("b", "same", time).AcquireAsync(end.Token));
        Assert.Equal("uid-in-use", refusal.Code);
        end.Cancel();
        await running;
    });

    [Fact]
    public void The_same_node_takes_over_at_once_and_its_older_incarnation_stops_at_its_next_renewal() =>
        SimulatedLoop.Run(async time =>
        {
            var first = Lease("a", "one", time);
            await first.AcquireAsync(default);
            var running = first.RunAsync(default);
            var record = await Lease("a", "one", time, lastIncarnation: 5).AcquireAsync(default);
            Assert.Equal(6, record.Incarnation);
            Assert.Equal(TimeSpan.Zero, time.Elapsed);
            var end = Assert.IsType<LeaseRenewalResult.Displaced>(await running);
            Assert.Equal(6, end.By.Incarnation);
            Assert.True(time.Elapsed <= Duration / 3 + TimeSpan.FromMilliseconds(1));
        });

    [Theory]
    [InlineData(NodeLeaseState.Stopped)]
    [InlineData(NodeLeaseState.Left)]
    public void A_graceful_shutdown_is_recorded_in_the_lease_and_frees_the_name_at_once(NodeLeaseState state) =>
        SimulatedLoop.Run(async time =>
        {
            using var end = new CancellationTokenSource();
            var lease = Lease("a", "one", time);
            await lease.AcquireAsync(default);
            var running = lease.RunAsync(end.Token);
            end.Cancel();
            await running;
            Assert.Null(await lease.RecordShutdownAsync(state));
            var stored = Assert.Single(await _store.ReadLeasesAsync(NodeLeaseRecord.Prefix, default));
            Assert.Equal(state, NodeLeaseRecord.TryDecode(stored.Value.Span)!.State);
            var other = await Lease("a", "two", time).AcquireAsync(default);
            Assert.Equal(("two", TimeSpan.Zero), (other.Uid, time.Elapsed));
            Assert.Contains("belongs to another node", await lease.RecordShutdownAsync(state));
        });

    [Fact]
    public void A_deleted_lease_is_recreated() => SimulatedLoop.Run(async time =>
    {
        using var end = new CancellationTokenSource();
        var lease = Lease("a", "one", time);
        await lease.AcquireAsync(default);
        var running = lease.RunAsync(end.Token);
        await Task.Delay(TimeSpan.FromMilliseconds(1), time);
        var stored = Assert.Single(await _store.ReadLeasesAsync("", default));
        await _store.DeleteLeaseAsync(stored.Name, stored.Version, default);
        await Task.Delay(Duration / 2, time);
        Assert.Single(await _store.ReadLeasesAsync("", default));
        end.Cancel();
        await running;
    });

    [Fact]
    public void An_incarnation_number_that_others_may_have_seen_is_not_reused() => SimulatedLoop.Run(async time =>
    {
        var store = new UnsureStore(_store)
        {
            AfterLostLease = async () =>
            {
                var written = Assert.Single(await _store.ReadLeasesAsync("", default));
                await _store.DeleteLeaseAsync(written.Name, written.Version, default);
            },
        };
        Assert.Equal(2, (await Lease("a", "one", time, store: store).AcquireAsync(default)).Incarnation);
    });

    private NodeLease Lease(string name, string uid, TimeProvider time, long lastIncarnation = 0, IClusterStore? store = null) => new(store ?? _store,
        new NodeIdentity(new NodeName(name), uid, lastIncarnation, [IpAddress.Parse("192.0.2.1")], [IpAddress.Parse("192.0.2.1")], "0.1.0", 1),
        Duration, time, NullLogger.Instance)
    { Delayed = _delays.Add };
}
