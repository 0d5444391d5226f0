using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Node.Tests.Addresses;

/// <summary>When a node says that another one, or itself, can't answer for addresses.</summary>
[Trait("Feature", "load-balancer")]
public sealed class AddressWatchTests
{
    private static readonly NodeName Self = new(AddressWorld.Self);

    [Fact]
    public void A_machine_that_falls_silent_loses_its_addresses_within_seconds() => AddressWorld.Play("a b c", async world =>
    {
        world.Silent.Add("c");
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 2, 4);
        Assert.StartsWith("node c announces no virtual IPs: its machine has not answered node b for ", world.Told[0], StringComparison.Ordinal);
    });

    [Fact]
    public void A_dead_machine_without_addresses_is_reported_too() => AddressWorld.Play("a b c", async world =>
    {
        world.Silent.Add("a");
        await world.UntilAsync(() => world.Told.Count > 0);
        Assert.StartsWith("node a announces no virtual IPs", world.Told[0], StringComparison.Ordinal);
    });

    [Fact]
    public void Who_hears_no_machine_at_all_waits_longer_before_it_blames_the_others() => AddressWorld.Play("a b c", async world =>
    {
        world.Silent.UnionWith(["a", "c"]);
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 5.5, 7.5);
    });

    [Fact]
    public void With_one_other_node_there_is_nobody_else_to_hear() => AddressWorld.Play("a b", async world =>
    {
        world.Place("192.0.2.1", "a");
        world.Silent.Add("a");
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 2, 4);
    });

    [Fact]
    public void A_node_without_Open_vSwitch_says_so_itself_and_returns_when_it_has_been_well_for_a_while() => AddressWorld.Play("a b c", async world =>
    {
        world.HasSwitch = false;
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 1.5, 3);
        Assert.Equal("node b announces no virtual IPs: its Open vSwitch does not answer", world.Told[0]);
        Assert.Equal("its Open vSwitch does not answer", world.Watch.WithdrawReason);
        world.HasSwitch = true;
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 1)).TotalSeconds, 10, 12);
        Assert.Equal("node b can announce virtual IPs again", world.Told[1]);
        Assert.Null(world.Watch.WithdrawReason);
    });

    [Fact]
    public void A_node_that_reaches_neither_its_guards_nor_the_store_may_not_answer_soon_after() => AddressWorld.Play("a b c", async world =>
    {
        (world.CanAsk, world.HasStore) = (false, false);
        Assert.InRange(await world.UntilAsync(() => world.Watch.WithdrawReason is not null), TimeSpan.Zero, AddressAssignments.MaxOverlap);
        Assert.Empty(world.Told);
        (world.CanAsk, world.HasStore) = (true, true);
        await world.UntilAsync(() => world.Watch.WithdrawReason is null);
    });

    [Fact]
    public void A_node_that_was_cut_off_learns_what_it_has_missed_before_it_may_answer_again() => AddressWorld.Play("a b c", async world =>
    {
        world.Place("192.0.2.1", AddressWorld.Self);
        (world.CanAsk, world.HasStore) = (false, false);
        await world.UntilAsync(() => world.Watch.WithdrawReason is not null);
        world.Place("192.0.2.1", "a");
        (world.CanAsk, world.HasStore) = (true, true);
        await world.UntilAsync(() => world.Watch.WithdrawReason is null);
        Assert.Empty(world.State!.AddressesOn(Self));
    });

    [Fact]
    public void While_the_store_is_away_for_all_a_dead_neighbour_costs_no_addresses() => AddressWorld.Play("a b c", async world =>
    {
        (world.HasStore, world.HasAgents) = (false, true);
        world.Silent.Add("c");
        await world.PassAsync(60);
        Assert.Null(world.Watch.WithdrawReason);
        world.HasStore = true;
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 0, 2);
    });

    [Fact]
    public void A_node_without_the_store_hears_from_other_agents_that_its_addresses_have_moved() => AddressWorld.Play("a b c", async world =>
    {
        world.Place("192.0.2.1", AddressWorld.Self);
        (world.HasStore, world.HasAgents) = (false, true);
        await world.PassAsync(10);
        world.Place("192.0.2.1", "a");
        Assert.Single(world.State!.AddressesOn(Self));
        Assert.InRange(await world.UntilAsync(() => world.State.AddressesOn(Self).IsEmpty), TimeSpan.Zero, AddressAssignments.MaxOverlap);
    });

    [Fact]
    public void A_node_that_does_not_reach_its_guards_looks_into_the_store_now_and_then() => AddressWorld.Play("a b c", async world =>
    {
        world.CanAsk = false;
        await world.PassAsync(5);
        var before = world.Reads;
        await world.PassAsync(20);
        Assert.InRange(world.Reads - before, 7, 10);
        Assert.Null(world.Watch.WithdrawReason);
    });

    [Fact]
    public void A_node_that_others_have_reported_returns_only_when_they_reach_it() => AddressWorld.Play("a b c", async world =>
    {
        world.CanAsk = false;
        await world.PassAsync(3);
        world.Write(new AddressAssignments.Command.FailNode(Self, "its machine is silent", new NodeName("a")));
        await world.PassAsync(60);
        Assert.Empty(world.Told);
        world.CanAsk = true;
        Assert.InRange((await world.UntilAsync(() => world.Told.Count > 0)).TotalSeconds, 10, 12);
        Assert.Equal("node b can announce virtual IPs again", world.Told[0]);
    });

    [Fact]
    public void Who_waits_for_the_store_still_notices_that_it_is_cut_off() => AddressWorld.Play("a b c d", async world =>
    {
        (world.HasStore, world.HasAgents) = (false, true);
        world.Silent.Add("a");
        await world.PassAsync(10);
        Assert.Null(world.Watch.WithdrawReason);
        (world.CanAsk, world.HasAgents) = (false, false);
        Assert.InRange(await world.UntilAsync(() => world.Watch.WithdrawReason is not null), TimeSpan.Zero, AddressAssignments.MaxOverlap);
    });
}
