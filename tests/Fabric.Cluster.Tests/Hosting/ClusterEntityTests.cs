using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>The actors of the cluster's entities, of which each agent may have some.</summary>
public sealed class ClusterEntityTests
{
    private static readonly PersistenceId Id = PodCidr.Id("test");

    private readonly MemoryClusterStore _memory = new();
    private readonly UnsureStore _store;

    public ClusterEntityTests() => _store = new UnsureStore(_memory);

    [Fact]
    public void Two_conflicting_writers_both_succeed_and_no_block_is_assigned_twice() => SimulatedLoop.Run(async time =>
    {
        var (one, two) = (ClusterActors.Start(_store, time, "one"), ClusterActors.Start(_memory, time, "two"));
        await Configure(one);
        _store.Before = async () => Assert.IsType<AskResult.Replied>(await Assign(two, "b"));
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
        await two.PodCidr.RefreshAsync(default);
        Assert.Equal(["10.244.1.0/24", "10.244.0.0/24"], one.PodCidr.State.Assigned.Values.Select(a => a.Cidrs.Single().ToString()));
        Assert.Equal(one.PodCidr.SequenceNr, two.PodCidr.SequenceNr);
    });

    [Fact]
    public void After_a_conflict_only_newer_events_are_read() => SimulatedLoop.Run(async time =>
    {
        var (one, two) = (ClusterActors.Start(_store, time, "one"), ClusterActors.Start(_memory, time, "two"));
        await Configure(one);
        _store.Before = () => Assign(two, "b");
        _store.ReadsFrom.Clear();
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
        Assert.All(_store.ReadsFrom, from => Assert.InRange(from, 3, 4));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_append_of_unknown_outcome_is_resolved_and_never_duplicated(bool written) => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        await Configure(one);
        var before = one.PodCidr.SequenceNr;
        _store.Unknowns.Enqueue(written);
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
        Assert.Equal(before + 1, (await _memory.ReadHeadAsync(Id, default)).LastSequenceNr);
        Assert.Single(one.PodCidr.State.Assigned);
    });

    [Fact]
    public void Repeated_unknown_outcomes_end_in_unavailable() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        await Configure(one);
        for (var i = 0; i < 10; i++)
            _store.Unknowns.Enqueue(false);
        var fault = Assert.IsType<AskResult.Unavailable>(await Assign(one, "a"));
        Assert.Equal(("podcidr/test: on purpose", true), (fault.Reason, fault.IsStoreFault));
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
    });

    [Fact]
    public void A_read_failure_is_a_store_fault_until_the_store_recovers() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        _store.ReadsFail = true;
        Assert.True(Assert.IsType<AskResult.Unavailable>(await one.PodCidr.RefreshAsync(default)).IsStoreFault);
        Assert.True(Assert.IsType<AskResult.Unavailable>(await Assign(one, "a")).IsStoreFault);
        _store.ReadsFail = false;
        await Configure(one);
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
    });

    [Fact]
    public void A_writer_that_has_lost_leadership_does_not_retry() => SimulatedLoop.Run(async time =>
    {
        var (one, two) = (ClusterActors.Start(_store, time, "one", mayRetry: () => false), ClusterActors.Start(_memory, time, "two"));
        await Configure(one);
        _store.Before = () => Assign(two, "b");
        Assert.Contains("no longer the leader", Assert.IsType<AskResult.Unavailable>(await Assign(one, "a")).Reason);
    });

    [Fact]
    public void A_command_is_decided_on_the_latest_events_of_other_writers() => SimulatedLoop.Run(async time =>
    {
        var (one, two) = (ClusterActors.Start(_store, time, "one"), ClusterActors.Start(_memory, time, "two"));
        await Configure(one);
        await Assign(one, "a");
        Assert.IsType<AskResult.Replied>(await two.PodCidr.AskAsync(new PodCidr.Command.Free([Node("a")], "test"), default));
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
        await two.PodCidr.RefreshAsync(default);
        Assert.Single(two.PodCidr.State.Assigned);
    });

    [Fact]
    public void A_rejection_is_checked_against_newer_events() => SimulatedLoop.Run(async time =>
    {
        // The holder of the singletons does not read before each command: it is told when others write.
        var holder = new ClusterEntities(
            ClusterActors.StartHost(time), ClusterEntities.Singletons, _store, "test", ClusterStreamSettings.Default, Node("one"), 1);
        Assert.IsType<AskResult.Rejected>(await Assign(holder, "a"));
        await Configure(ClusterActors.Start(_memory, time, "two"));
        Assert.IsType<AskResult.Replied>(await Assign(holder, "a"));
    });

    [Fact]
    public void A_cancelled_command_is_not_started() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        await Configure(one);
        var goesOn = new TaskCompletionSource();
        _store.Before = () => goesOn.Task;
        using var ending = new CancellationTokenSource();
        var (first, second) = (Assign(one, "a"), Assign(one, "b", ending.Token));
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        ending.Cancel();
        goesOn.SetResult();
        Assert.IsType<AskResult.Replied>(await first);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        await one.PodCidr.RefreshAsync(default);
        Assert.Equal("uid-a", Assert.Single(one.PodCidr.State.Assigned).Key);
    });

    [Fact]
    public void A_long_stream_is_pruned_behind_a_snapshot_and_a_new_actor_starts_from_it() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        await Configure(one);
        for (var round = 0; round < 3_000; round++)
        {
            Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
            await one.PodCidr.AskAsync(new PodCidr.Command.Free([Node("a")], "test"), default);
            await Task.Delay(TimeSpan.FromMinutes(1), time);
        }
        var head = await _memory.ReadHeadAsync(Id, default);
        Assert.InRange(head.SnapshotSequenceNr, head.LastSequenceNr - ClusterStreamSettings.Default.SnapshotEvery, head.LastSequenceNr);
        var other = ClusterActors.Start(_memory, time, "two");
        await other.PodCidr.RefreshAsync(default);
        Assert.Equal(one.PodCidr.SequenceNr, other.PodCidr.SequenceNr);
        Assert.Equal(one.PodCidr.State.Quarantined, other.PodCidr.State.Quarantined);
        var fold = new ClusterProjection<PodCidr.State>(new PodCidr(), Id, _memory, ClusterEvents.Catalog, time);
        await using var steps = fold.FollowAsync(new PodCidr().Initial, 2, default).GetAsyncEnumerator();
        Assert.True(await steps.MoveNextAsync());
        Assert.Equal(head.SnapshotSequenceNr, Assert.IsType<ProjectionStep<PodCidr.State>.SnapshotLoaded>(steps.Current).SequenceNr);
    }, TimeSpan.FromDays(60));

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void A_snapshot_that_was_not_stored_is_tried_again_with_the_next_commit(int failsAfterSeconds) => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one", new ClusterStreamSettings(ClusterEvents.Catalog, SnapshotEvery: 2, KeepEvents: 0));
        _store.SnapshotsFail = Task.Delay(TimeSpan.FromSeconds(failsAfterSeconds), time);
        await Configure(one);
        await one.PodCidr.RefreshAsync(default);
        await Task.Delay(TimeSpan.FromSeconds(10), time);
        Assert.Equal(0, (await _memory.ReadHeadAsync(Id, default)).SnapshotSequenceNr);
        _store.SnapshotsFail = null;
        await Assign(one, "a");
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal(3, (await _memory.ReadHeadAsync(Id, default)).SnapshotSequenceNr);
    });

    [Fact]
    public void A_writer_whose_stream_was_fully_pruned_resumes_from_the_snapshot() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_memory, time, "one");
        var two = ClusterActors.Start(_memory, time, "two", new ClusterStreamSettings(ClusterEvents.Catalog, SnapshotEvery: 1, KeepEvents: 0));
        await Configure(one);
        Assert.IsType<AskResult.Replied>(await Assign(two, "b"));
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        var head = await _memory.ReadHeadAsync(Id, default);
        Assert.Equal(head.LastSequenceNr, head.SnapshotSequenceNr);
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
        Assert.Equal(2, one.PodCidr.State.Assigned.Count);
    });

    [Fact]
    public void A_reinstalled_node_of_the_same_name_and_incarnation_uses_no_commit_id_again() => SimulatedLoop.Run(async time =>
    {
        foreach (var uid in (string[])["uid-1", "uid-2"])
        {
            await using var entities = new ClusterEntities(ClusterActors.StartHost(time), ClusterEntities.Operations, _memory, "test",
                ClusterStreamSettings.Default, new NodeRef(new NodeName("one"), uid), 1);
            await Configure(entities);
            await Assign(entities, uid);
        }
        Assert.Equal(["one/uid-1 1", "one/uid-1 1", "one/uid-1 1", "one/uid-2 1"], await EventsAsync(e => $"{e.CommitId.Writer} {e.CommitId.Incarnation}"));
    });

    [Fact]
    public void An_event_appended_between_two_reads_is_not_missed() => SimulatedLoop.Run(async time =>
    {
        var (one, two) = (ClusterActors.Start(_store, time, "one"), ClusterActors.Start(_memory, time, "two"));
        await Configure(one);
        _store.BeforeHead = async () => Assert.IsType<AskResult.Replied>(await Assign(two, "b"));
        await one.PodCidr.RefreshAsync(default);
        Assert.Null(_store.BeforeHead);
        Assert.Equal(two.PodCidr.SequenceNr, one.PodCidr.SequenceNr);
    });

    [Fact]
    public void An_unknown_event_stops_projections_and_writers_with_an_error_that_names_it() => SimulatedLoop.Run(async time =>
    {
        var one = ClusterActors.Start(_store, time, "one");
        await Configure(one);
        var head = await _memory.ReadHeadAsync(Id, default);
        var unknown = new EventEnvelope
        {
            Stream = Id, SequenceNr = head.LastSequenceNr + 1, CommitId = new CommitId("new", 1, 1), Hlc = default,
            WallTime = time.GetUtcNow(), Manifest = "pod-cidr-borrowed/1", Correlation = CorrelationId.None, Crc32C = 0,
            Payload = "{}"u8.ToArray(),
        }.WithChecksum();
        await _memory.AppendAsync(new Append(Id, head.LastSequenceNr, [unknown], Durability.Synced, []), default);
        var refused = Assert.IsType<AskResult.Unavailable>(await Assign(one, "a"));
        Assert.Contains("pod-cidr-borrowed/1", refused.Reason);
        Assert.False(refused.IsStoreFault);
        Assert.NotNull(one.PodCidr.StallReason);
        var last = default(ProjectionStep<PodCidr.State>);
        await foreach (var step in new ClusterProjection<PodCidr.State>(new PodCidr(), Id, _memory, ClusterEvents.Catalog, time)
            .FollowAsync(default))
            last = step;
        Assert.Contains("pod-cidr-borrowed/1", Assert.IsType<ProjectionStep<PodCidr.State>.Stalled>(last).Reason);
    });

    [Fact]
    public void An_event_without_an_earlier_form_is_not_written_before_the_upgrade_is_final() => SimulatedLoop.Run(async time =>
    {
        var catalog = new EventCatalog.Builder()
            .Add("member-joining/1", ClusterEventJson.Default.MemberJoining)
            .Add("member-up/1", ClusterEventJson.Default.MemberUp)
            .Add("upgrade-finalized/2", ClusterEventJson.Default.UpgradeFinalized, level: 2)
            .Add("pod-cidr-source-chosen/1", ClusterEventJson.Default.SourceChosen)
            .Add("cluster-cidr-added/1", ClusterEventJson.Default.ClusterCidrAdded)
            .Add("pod-cidr-assigned/2", ClusterEventJson.Default.PodCidrAssigned, level: 2)
            .Build();
        var one = ClusterActors.Start(_memory, time, "one", ClusterStreamSettings.Default with { Catalog = catalog });
        await Observe(one, Lease("m", 1, eventLevel: 2));
        await Configure(one);
        var before = one.PodCidr.SequenceNr;
        var refused = Assert.IsType<AskResult.Unavailable>(await Assign(one, "a"));
        Assert.Contains("pod-cidr-assigned/2 has event level 2", refused.Reason);
        Assert.Equal(before, (await _memory.ReadHeadAsync(Id, default)).LastSequenceNr);
        await Finalize(one);
        Assert.IsType<AskResult.Replied>(await Assign(one, "a"));
    });

    [Fact]
    public void A_finalized_upgrade_enables_the_new_format_and_excludes_the_previous_release() => SimulatedLoop.Run(async time =>
    {
        const int Last = FormatLevel.OldestWritten, New = FormatLevel.Newest;
        var next = ClusterEvents.Catalog.With("member-up/2", ClusterEventJson.Default.MemberUp, New);
        var one = ClusterActors.Start(_memory, time, "one", ClusterStreamSettings.Default with { Catalog = next });
        await Observe(one, Lease("new", 1, Last));
        await Observe(one, Lease("new", 2, New));
        await Finalize(one, New);
        await Observe(one, Lease("new", 3, New));
        await Observe(one, Lease("new", 3, New), Lease("old", 1, Last));
        var manifests = new List<string>();
        await foreach (var e in _memory.ReadAsync(Membership.Id("test"), 1, default))
            manifests.Add(e.Manifest);
        Assert.Equal(
            [
                $"upgrade-finalized/{Last}", "member-joining/1", "member-up/1", "member-restarted/1", "member-up/1", $"upgrade-finalized/{New}",
                "member-restarted/1", "member-up/2",
            ], manifests);
    });

    [Fact]
    public void The_previous_release_refuses_a_snapshot_taken_after_the_upgrade() => SimulatedLoop.Run(async time =>
    {
        var id = Membership.Id("test");
        var one = ClusterActors.Start(_memory, time, "one", ClusterStreamSettings.Default with { SnapshotEvery = 1 });
        await Observe(one, Lease("new", 1, 2));
        await StoredAs("membership-state/1");
        await Finalize(one);
        await StoredAs("membership-state/2");
        var read = await new ClusterProjection<Membership.State>(new Membership(), id, _memory, ClusterEvents.Catalog, time).ReadAsync(default);
        Assert.Equal(2, read.State.EventLevel);

        async Task StoredAs(string manifest)
        {
            while ((await _memory.ReadSnapshotAsync(id, default))?.Manifest != manifest)
                await Task.Delay(TimeSpan.FromMilliseconds(10), time);
        }
    });

    private async Task<List<string>> EventsAsync(Func<EventEnvelope, string> say)
    {
        var events = new List<string>();
        await foreach (var e in _memory.ReadAsync(Id, 1, default))
            events.Add(say(e));
        return events;
    }

    private static LeaseObservation Lease(string node, long incarnation, int eventLevel) => new(
        new NodeLeaseRecord(new NodeName(node), $"uid-{node}", incarnation, [], [], "1.0.0", eventLevel, NodeLeaseState.Up), LeaseLiveness.Live);

    private static NodeRef Node(string name) => new(new NodeName(name), $"uid-{name}");

    private static async Task Observe(ClusterEntities entities, params LeaseObservation[] leases) =>
        Assert.IsType<AskResult.Replied>(await entities.Membership.AskAsync(new Membership.Command.Observe([.. leases]), default));

    private static async Task Finalize(ClusterEntities entities, int level = 2) => Assert.IsType<AskResult.Replied>(
        await entities.Membership.AskAsync(new Membership.Command.FinalizeUpgrade(new NodeName("one"), level, "a test"), default));

    private static async Task Configure(ClusterEntities entities) => Assert.IsType<AskResult.Replied>(await entities.PodCidr.AskAsync(
        new PodCidr.Command.Configure(PodCidr.SourceFabric, [new ClusterCidr(Cidr.Parse("10.244.0.0/16"), 24)]), default));

    private static Task<AskResult> Assign(ClusterEntities entities, string node, CancellationToken cancellationToken = default) =>
        entities.PodCidr.AskAsync(new PodCidr.Command.Assign([Node(node)], entities.PodCidr.State.Quarantined), cancellationToken);
}
