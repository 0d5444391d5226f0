using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Cluster.Tests;

/// <summary>Nodes that come to a store with a replica of its pod CIDRs.</summary>
public sealed class StreamReplicaTests
{
    private static readonly PersistenceId Id = PodCidr.Id("test");
    private static readonly ClusterStreamSettings PruneAll = ClusterStreamSettings.Default with { SnapshotEvery = 1, KeepEvents = 0 };

    private readonly MemoryClusterStore _store = new(), _backup = new();
    private readonly Dictionary<string, MemoryCheckpoints> _disks = [];
    private TimeProvider _time = null!;
    private long _incarnation;
    private string _location = "etcd://one";
    private string? _kubernetes;
    private ClusterStreamSettings _rules = ClusterStreamSettings.Default;

    [Fact]
    public void A_store_that_only_has_newer_events_is_not_rebuilt() => Run(async () =>
    {
        await AssignAsync("a");
        await VisitAsync("a");
        await AssignAsync("b");
        Assert.Null(await VisitAsync("a"));
    });

    [Theory]
    [InlineData(2)]
    [InlineData(2 * SnapshotLineage.MaxRanges)]
    [Trait("Tier", "release")]
    public void A_store_that_has_pruned_a_replicas_events_is_left_alone(int writers) => Run(async () =>
    {
        _rules = PruneAll;
        await AssignAsync("a");
        await VisitAsync("a");
        await AssignAsync([.. Enumerable.Range(0, writers).Select(n => $"n{n}")]);
        Assert.Null(await VisitAsync("a"));
        Assert.InRange(SnapshotLineage.Of((await _store.ReadSnapshotAsync(Id, default))!).Length, 2, SnapshotLineage.MaxRanges + 1);
    });

    [Theory]
    [InlineData(false, 23, "a:0 b:1 y:2")]
    [InlineData(true, 23, "a:0 b:1 y:2")]
    [InlineData(false, 25, "a:0 x:1 y:2")]
    [InlineData(true, 25, "a:0 x:1 y:2")]
    public void Pruning_does_not_mask_lost_events_within_a_day(bool isRebuiltFromOlderReplica, int hours, string stored) => Run(async () =>
    {
        _rules = PruneAll;
        await AssignAsync("a");
        await VisitAsync("a");
        if (!isRebuiltFromOlderReplica)
            BackUp();
        await AssignAsync("b");
        await VisitAsync("b");
        Restore();
        await VisitAsync("a");
        await AssignAsync("x");
        await Task.Delay(TimeSpan.FromHours(hours), _time);
        await AssignAsync("y");
        await VisitAsync("b");
        Assert.Equal(stored, await StoredAsync());
    });

    [Fact]
    public void A_rollback_is_undone_including_a_release() => Run(async () =>
    {
        await AssignAsync("b", "a");
        BackUp();
        await AskAsync(new PodCidr.Command.Free([Node("b")], "removed"));
        await AssignAsync("c");
        await VisitAsync("a");
        Restore();
        Assert.Equal(RebuildCause.RolledBack, (await VisitAsync("a"))?.Cause);
        Assert.Equal("a:1 c:2", await StoredAsync());
    });

    [Theory]
    [InlineData("a:0 b:1", "x")]
    [InlineData("a:0 b:1 y:2", "x", "y")]
    public void A_stream_that_has_regained_its_length_is_merged_and_the_conflict_names_both_owners(string merged, params string[] newcomers) => Run(async () =>
    {
        await AssignAsync("a");
        BackUp();
        await AssignAsync("b");
        await VisitAsync("b");
        Restore();
        await AssignAsync(newcomers);
        await VisitAsync("x");

        Assert.Equal("pod CIDR 10.244.1.0/24, fd00:0:0:1::/64 was assigned to node b and to node x; b keeps it: recreate the pods on x",
            Assert.Single((await VisitAsync("b"))!.Conflicts));
        await VisitAsync("x");
        Assert.Equal(merged, await StoredAsync());
    });

    [Theory]
    [InlineData("a", "c")]
    [InlineData("c", "a")]
    public void The_newest_replica_wins_whichever_comes_first(string first, string second) => Run(async () =>
    {
        await AssignAsync("a", "b");
        await VisitAsync("a");
        await AskAsync(new PodCidr.Command.Free([Node("b")], "removed"));
        await AssignAsync("c");
        await VisitAsync("c");
        Restore();
        await VisitAsync(first);
        await VisitAsync(second);
        await VisitAsync(first);
        Assert.Equal("a:0 c:2", await StoredAsync());
    });

    [Fact]
    public void A_late_replica_does_not_undo_changes_since_the_rebuild() => Run(async () =>
    {
        await AssignAsync("a", "b");
        await VisitAsync("a");
        await AssignAsync("c");
        await VisitAsync("c");
        Restore();
        await VisitAsync("a");
        await AskAsync(new PodCidr.Command.Free([Node("b")], "removed"));
        await VisitAsync("c");
        Assert.Equal("a:0 c:2", await StoredAsync());
    });

    [Theory]
    [InlineData("first", "second", "etcd://one")]
    [InlineData(null, null, "etcd://two")]
    public void A_replica_is_never_restored_into_another_cluster(string? before, string? after, string location) => Run(async () =>
    {
        _kubernetes = before;
        await AssignAsync("a", "b");
        await VisitAsync("a");
        Restore();
        (_kubernetes, _location) = (after, location);
        await AssignAsync("x");
        await VisitAsync("x");
        Assert.Equal(RebuildCause.Renumbered, (await VisitAsync("a"))?.Cause);
        Assert.Equal(RebuildCause.Renumbered, (await VisitAsync("x"))?.Cause);
        Assert.Equal("x:0", await StoredAsync());
    });

    [Fact]
    public void An_empty_store_gets_nothing_until_its_Kubernetes_cluster_is_known() => Run(async () =>
    {
        _kubernetes = "first";
        await AssignAsync("a", "b");
        await VisitAsync("a");
        Restore();
        _kubernetes = null;
        var visit = VisitAsync("a");
        await Task.Delay(TimeSpan.FromMinutes(1), _time);
        Assert.Equal("", await StoredAsync());
        _kubernetes = "first";
        await visit;
        Assert.Equal("a:0 b:1", await StoredAsync());
    });

    [Fact]
    public void An_empty_store_at_another_address_gets_the_state() => Run(async () =>
    {
        await AssignAsync("b", "a");
        await VisitAsync("a");
        Restore();
        _location = "etcd://two";
        Assert.Equal(RebuildCause.Deleted, (await VisitAsync("a"))?.Cause);
        Assert.Equal("a:1 b:0", await StoredAsync());
    });

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("""{"manifest":"pod-cidr-state/1","position":{"sequenceNr":9},"state":{}}""")]
    [InlineData("""{"manifest":"pod-cidr-state/9","position":{"sequenceNr":9},"state":{}}""")]
    public void A_damaged_replica_is_ignored(string content) => Run(async () =>
    {
        await AssignAsync("a");
        await (_disks["a"] = new MemoryCheckpoints()).WriteAsync(Id, () => System.Text.Encoding.UTF8.GetBytes(content));
        Assert.Null(await VisitAsync("a"));
    });

    [Fact]
    public void The_leader_rebuilds_a_mesh_that_it_follows_but_could_never_read() => Run(async () =>
    {
        var (mesh, entity) = (VtepMesh.Id("blue"), new VtepMesh());
        await using (var leader = ClusterActors.Start(_store, _time, "leader", _rules, ++_incarnation))
            await leader.Mesh(mesh).AskAsync(new VtepMesh.Command.Open("blue", new Vni(4_096), OverlayKind.Vxlan, 4_789), default);
        _store.LoseEvents(mesh);
        var settings = new ReplicaSettings(Node("a"), ++_incarnation, _location, ClusterEvents.Catalog, NullLogger.Instance);
        var replicas = new ClusterReplicas(_store, new MemoryCheckpoints(), settings, new WorkQueues(_time), default);
        var replica = new StreamReplica<VtepMesh.State>(
            entity, mesh, replicas, new StreamPosition(1, StreamPosition.UnknownHlc), () => Task.FromResult<VtepMesh.State?>(null));
        replica.RequireFullCheck();
        var follower = new ClusterProjection<VtepMesh.State>(entity, mesh, _store, ClusterEvents.Catalog, _time) { Replica = replica };

        await TaskGroup.RunAsync(token => [replica.RunAsync(token), replicas.AuditAsync(() => true, () => false, token), CatchUpAsync()], default);

        async Task CatchUpAsync()
        {
            var steps = await follower.FollowAsync(default).TakeWhile(step => step is not ProjectionStep<VtepMesh.State>.CaughtUp).Take(100).ToListAsync();
            Assert.IsType<ProjectionStep<VtepMesh.State>.Interrupted>(steps[0]);
            Assert.Null(replicas.DataLoss);
        }
    });

    private static NodeRef Node(string name) => new(new NodeName(name), $"uid-{name}");

    private void Run(Func<Task> test) => SimulatedLoop.Run(time =>
    {
        _time = time;
        return test();
    }, TimeSpan.FromDays(2));

    private void BackUp() => _backup.CopyFrom(_store, _ => true);

    private void Restore() => _store.CopyFrom(_backup, _ => true);

    private async Task AskAsync(PodCidr.Command command)
    {
        // Writes pause after a recent rebuild.
        await Task.Delay(TimeSpan.FromMinutes(1), _time);
        var settings = new ReplicaSettings(Node("leader"), ++_incarnation, _location, ClusterEvents.Catalog, NullLogger.Instance);
        var store = new GuardedClusterStore(new ClusterReplicas(_store, new MemoryCheckpoints(), settings, new WorkQueues(_time), default));
        await using var leader = ClusterActors.Start(store, _time, "leader", _rules, _incarnation);
        Assert.IsType<AskResult.Replied>(await leader.PodCidr.AskAsync(command, default));
        // The snapshot follows the reply.
        await Task.Delay(TimeSpan.FromSeconds(1), _time);
    }

    private async Task AssignAsync(params string[] nodes)
    {
        await AskAsync(new PodCidr.Command.Configure(PodCidr.SourceFabric, [new(Cidr.Parse("10.244.0.0/16"), 24), new(Cidr.Parse("fd00::/56"), 64)]));
        foreach (var node in nodes)
            await AskAsync(new PodCidr.Command.Assign([Node(node)], ImmutableSortedDictionary<Cidr, PodCidr.QuarantineEntry>.Empty));
    }

    /// <summary>Runs a node's follower until it has caught up.</summary>
    /// <returns>The rebuild that it has passed.</returns>
    private async Task<StreamRebuilt?> VisitAsync(string node)
    {
        _disks.TryAdd(node, new MemoryCheckpoints());
        var settings = new ReplicaSettings(Node(node), ++_incarnation, _location, ClusterEvents.Catalog, NullLogger.Instance)
        {
            ReadKubernetesClusterAsync = _ => Task.FromResult(_kubernetes),
        };
        var replica = new StreamReplica<PodCidr.State>(new PodCidr(), Id, new(_store, _disks[node], settings, new(_time), default), StreamPosition.Start,
            () => Task.FromResult<PodCidr.State?>(null));
        StreamRebuilt? rebuilt = null;
        await TaskGroup.RunAsync(term => [replica.RunAsync(term), FollowAsync()], default);
        return rebuilt;

        async Task FollowAsync()
        {
            await foreach (var step in Fold(replica).FollowAsync(default).TakeWhile(step => step is not ProjectionStep<PodCidr.State>.CaughtUp))
                rebuilt ??= (step as ProjectionStep<PodCidr.State>.SnapshotLoaded)?.Rebuilt;
            await Task.Delay(TimeSpan.FromSeconds(1), _time);
        }
    }

    private ClusterProjection<PodCidr.State> Fold(StreamReplica<PodCidr.State>? replica) =>
        new(new PodCidr(), Id, _store, ClusterEvents.Catalog, _time) { Replica = replica };

    /// <summary>Each node with the third octet of its block.</summary>
    private async Task<string> StoredAsync() =>
        string.Join(' ', (await Fold(null).ReadAsync(default)).State.Assigned.Values.Select(held => $"{held.Node}:{$"{held.Cidrs[0]}".Split('.')[2]}"));
}
