using System.Text.Json;
using Fabric.Cluster;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Remoting.Tests;

/// <summary>What an agent decides from what it sees in the store, in simulated time.</summary>
public sealed class ClusterFormationTests
{
    private const string AddressA = "akka.ssl.tcp://fabric@192.0.2.1:7947";
    private const string AddressB = "akka.ssl.tcp://fabric@192.0.2.2:7947";

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(15);

    private readonly FakeTimeProvider _time = new();
    private readonly LeaseObserver _observer;
    private long _version;

    public ClusterFormationTests()
    {
        _observer = new LeaseObserver(_time);
        _observer.Apply(new LeaseChanges(true, []));
    }

    [Fact]
    public void The_first_agent_founds_a_cluster() => Assert.Equal(new ClusterFormation.Step.FoundCluster(1), Decide("a"));

    [Fact]
    public void Joining_a_live_member_takes_precedence()
    {
        Founded(1, "a");
        Seated(3, new SlotRecord("b", "i", AddressB, 1, 1));

        Assert.Equal(AddressB, Assert.Single(Assert.IsType<ClusterFormation.Step.Join>(Decide("a")).SeedNodes));
        Assert.Equal(AddressB, Assert.Single(Assert.IsType<ClusterFormation.Step.Join>(Decide("c")).SeedNodes));
    }

    [Fact]
    public void After_a_split_brain_only_the_first_slot_is_a_seed_node()
    {
        Founded(1, "a");
        Seated(3, new SlotRecord("c", "i", AddressB, 1, 1));
        Seated(2, new SlotRecord("b", "i", AddressA, 1, 1));

        var join = ClusterFormation.Decide(Look(), "d", 0, joinsFirstSlot: true);

        Assert.Equal(AddressA, Assert.Single(Assert.IsType<ClusterFormation.Step.Join>(join).SeedNodes));
    }

    [Fact]
    public void A_founder_has_one_lease_duration_to_come_up()
    {
        Founded(4, "a");

        _time.Advance(Duration - TimeSpan.FromMilliseconds(1));
        Assert.IsType<ClusterFormation.Step.NoChange>(Decide("b"));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(new ClusterFormation.Step.FoundCluster(5), Decide("b"));
    }

    [Fact]
    public void A_founder_that_was_restarted_founds_again_at_once()
    {
        Founded(4, "a");

        Assert.Equal(new ClusterFormation.Step.FoundCluster(5), Decide("a"));
    }

    [Fact]
    public void A_silent_member_counts_as_alive_until_its_lease_expires()
    {
        Founded(1, "a");
        Seated(0, new SlotRecord("a", "i", AddressA, 1, 1));

        _time.Advance(Duration - TimeSpan.FromMilliseconds(1));
        Assert.IsType<ClusterFormation.Step.Join>(Decide("b"));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(new ClusterFormation.Step.FoundCluster(2), Decide("b"));
    }

    [Fact]
    public void A_member_of_an_older_cluster_leaves_it_and_is_not_joined()
    {
        Founded(2, "b");
        Seated(0, new SlotRecord("a", "i", AddressA, 1, 1));

        Assert.Equal(new ClusterFormation.Step.Leave(2), Decide("a", epoch: 1));
        Assert.IsType<ClusterFormation.Step.NoChange>(Decide("c"));
    }

    [Fact]
    public void Losing_the_founding_record_does_not_reset_the_epoch()
    {
        Seated(0, new SlotRecord("a", "i", AddressA, 1, 6));

        Assert.IsType<ClusterFormation.Step.NoChange>(Decide("a", epoch: 6));
        _time.Advance(Duration);
        Assert.Equal(new ClusterFormation.Step.FoundCluster(7), Decide("b"));
    }

    [Fact]
    public void An_unreadable_record_is_respected_until_its_lease_expires()
    {
        Founded(1, "x");
        Write(SlotRecord.LeaseName(0), "later"u8.ToArray());
        Seated(1, new SlotRecord("b", "i", "nowhere", 1, 1));

        Assert.IsType<ClusterFormation.Step.NoChange>(Decide("a"));
        Assert.Null(new MemberSlotSelector(2, 2).Choose(Look(), "a"));
    }

    [Fact]
    public void A_hundred_agents_take_a_hundred_slots_and_the_next_gets_none()
    {
        var plan = new MemberSlotSelector(100, 7);
        for (var n = 0; n < 100; n++)
        {
            var (number, version) = plan.Choose(Look(), $"node-{n}")!.Value;
            Assert.Equal(n < 7, plan.IsControl(number));
            Assert.Equal(0, version);
            Seated(number, new SlotRecord($"node-{n}", "i"));
        }

        Assert.Equal(100, Look().Slots.Length);
        Assert.Null(plan.Choose(Look(), "node-100"));
        _time.Advance(Duration);
        Assert.NotNull(plan.Choose(Look(), "node-100"));
    }

    [Fact]
    public void An_agent_takes_its_previous_slot()
    {
        var plan = new MemberSlotSelector(100, 7);
        Seated(50, new SlotRecord("a", "i"));
        for (var seat = 0; seat < 7; seat++)
            Seated(seat, new SlotRecord($"control-{seat}", "i"));

        Assert.Equal(50, plan.Choose(Look(), "a")?.Number);
    }

    [Fact]
    public void One_member_moves_to_a_vacant_control_slot()
    {
        var plan = new MemberSlotSelector(100, 2);
        Seated(1, new SlotRecord("gone", "i"));
        _time.Advance(Duration);
        Seated(0, new SlotRecord("a", "i"));
        Seated(8, new SlotRecord("b", "i"));
        Seated(9, new SlotRecord("c", "i"));

        Assert.False(plan.ShouldPromote(Look(), 0, "a"));
        Assert.True(plan.ShouldPromote(Look(), 8, "b"));
        Assert.False(plan.ShouldPromote(Look(), 9, "c"));
        Assert.Equal(1, plan.Choose(Look(), "b")?.Number);
        Assert.Equal(9, plan.Choose(Look(), "c")?.Number);
    }

    [Fact]
    public void The_side_without_the_first_slot_detects_a_split_brain()
    {
        Seated(3, new SlotRecord("c", "i", AddressB, 1, 4));
        Seated(1, new SlotRecord("a", "i", AddressA, 1, 4));
        Seated(0, new SlotRecord("old", "i", AddressB, 1, 3));

        Assert.False(ClusterFormation.IsSplitFromFirstSlot(Look(), 4, ["a", "b"]));
        Assert.True(ClusterFormation.IsSplitFromFirstSlot(Look(), 4, ["b", "c"]));
        Assert.False(ClusterFormation.IsSplitFromFirstSlot(Look(), 0, []));
        _time.Advance(Duration);
        Assert.False(ClusterFormation.IsSplitFromFirstSlot(Look(), 4, ["b", "c"]));
    }

    [Fact]
    public void An_ordinary_member_renews_rarely_only_while_a_control_member_is_in_its_cluster()
    {
        var plan = new MemberSlotSelector(100, 7);
        Seated(0, new SlotRecord("a", "i", AddressA, 1, 4));

        Assert.True(plan.MayUseLongLease(Look(), 9, 4));
        Assert.False(plan.MayUseLongLease(Look(), 1, 4));
        Assert.False(plan.MayUseLongLease(Look(), 9, 3));
        _time.Advance(Duration);
        Assert.False(plan.MayUseLongLease(Look(), 9, 4));
    }

    [Fact]
    public void A_long_lease_does_not_keep_others_from_founding_a_cluster()
    {
        Seated(9, new SlotRecord("b", "i", AddressB, 1, 4) { HasLongLease = true });

        Assert.Equal(new ClusterFormation.Step.FoundCluster(5), Decide("a"));
    }

    private ClusterFormation.Step Decide(string node, long epoch = 0) => ClusterFormation.Decide(Look(), node, epoch);

    private ClusterSnapshot Look() => ClusterSnapshot.Of(_observer.Snapshot());

    private void Founded(long epoch, string node) => Write(FoundingRecord.LeaseName,
        JsonSerializer.SerializeToUtf8Bytes(new FoundingRecord(epoch, node), RemotingJson.Default.FoundingRecord));

    private void Seated(int seat, SlotRecord record) =>
        Write(SlotRecord.LeaseName(seat), JsonSerializer.SerializeToUtf8Bytes(record, RemotingJson.Default.SlotRecord));

    private void Write(string name, byte[] value) =>
        _observer.Apply(new LeaseChanges(false, [new LeaseChange(name, new Lease(name, ++_version, Duration, value))]));
}
