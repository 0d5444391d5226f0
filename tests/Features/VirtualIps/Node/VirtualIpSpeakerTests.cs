using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Node.Tests.Addresses;

/// <summary>What a node has its machine hold.</summary>
[Trait("Feature", "load-balancer")]
public sealed class VirtualIpSpeakerTests
{
    private const string Address = "192.0.2.1";

    [Theory]
    [InlineData("a b", AddressCandidates.ExcludeLabelReason, false, true)]
    [InlineData("a b c d", AddressCandidates.ExcludeLabelReason, false, true)]
    [InlineData("a b", null, true, true)]
    [InlineData("a b", null, false, false)]
    [InlineData("a b", "its agent is down", false, false)]
    [InlineData("a b c", null, true, false)]
    public void A_node_that_is_cut_off_keeps_only_addresses_that_no_other_may_take(string nodes, string? othersBarred, bool isOnlyCandidate, bool keeps) =>
        AddressWorld.Play(nodes, async world =>
        {
            var self = new NodeName(AddressWorld.Self);
            world.Place(Address, AddressWorld.Self);
            world.Write(new AddressAssignments.Command.Sync(
                ImmutableSortedDictionary<IpAddress, ImmutableArray<NodeName>?>.Empty.Add(IpAddress.Parse(Address), isOnlyCandidate ? [self] : null),
                world.Stored.Nodes.ToImmutableSortedDictionary(n => n, n => n == self ? null : othersBarred)));
            await world.UntilAsync(() => !world.Held.IsEmpty);

            world.HasStore = false;
            world.Silent.UnionWith(nodes.Split(' '));
            await world.PassAsync(60);
            var holds = world.Holds;
            await world.PassAsync(10);
            Assert.Equal((keeps, keeps), (!world.Held.IsEmpty, world.Holds > holds));

            world.HasSwitch = false;
            await world.UntilAsync(() => world.Held.IsEmpty);
        });

    [Fact]
    public void The_machine_holds_what_is_placed_at_the_node_and_is_told_again_and_again() => AddressWorld.Play("a b c", async world =>
    {
        Assert.Empty(world.Held);
        world.Place(Address, AddressWorld.Self);
        await world.UntilAsync(() => world.Held is [var held] && held == IpAddress.Parse(Address));
        var before = world.Holds;
        await world.PassAsync(60);
        Assert.InRange(world.Holds - before, 10, 13);
        world.Place(Address, "a");
        await world.UntilAsync(() => world.Held.IsEmpty);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_node_lags_only_while_the_kernel_fails_in_a_way_that_may_pass(bool isTransient) => AddressWorld.Play("a b c", async world =>
    {
        world.KernelFault = new KernelException(RejectionCode.Kernel, "add virtual IPs", "it fails", isTransient);
        world.Place(Address, AddressWorld.Self);
        await world.PassAsync(10);
        Assert.Equal(isTransient, Lags());

        world.KernelFault = null;
        await world.PassAsync(10);
        Assert.False(Lags());

        bool Lags() => NodeLag.Of(world.Queues.GetStatus(), DateTimeOffset.UnixEpoch) is not null;
    });

    [Fact]
    public void An_agent_that_was_paused_renews_nothing_before_it_knows_what_has_happened() => AddressWorld.Play("a b c", async world =>
    {
        world.Place(Address, AddressWorld.Self);
        await world.UntilAsync(() => !world.Held.IsEmpty);
        var paused = world.Paused = new TaskCompletionSource();
        await world.PassAsync(6);
        var before = world.Holds;
        world.Place(Address, "a");
        await world.PassAsync(60);
        Assert.Equal(before, world.Holds);
        world.Paused = null;
        paused.SetResult();
        await world.UntilAsync(() => world.Holds > before);
        Assert.Empty(world.Held);
    });

    [Fact]
    public void A_kernel_that_refuses_to_list_addresses_does_not_end_the_agent() => AddressWorld.Play("a b c", async world =>
    {
        world.Place(Address, AddressWorld.Self);
        await world.PassAsync(30);
        world.KernelFault = null;
        await world.PassAsync(2);
        Assert.Equal(IpAddress.Parse(Address), Assert.Single(world.Held));
    }, new KernelException(RejectionCode.Kernel, "read virtual IPs", "operation not permitted", isTransient: false));

    [Fact]
    public void What_the_kernel_did_not_let_go_of_is_tried_again() => AddressWorld.Play("a b c", async world =>
    {
        world.Place(Address, AddressWorld.Self);
        await world.UntilAsync(() => !world.Held.IsEmpty);
        world.KernelFault = new KernelException(RejectionCode.Kernel, "add virtual IPs", "the kernel is busy", isTransient: true);
        world.Place(Address, "a");
        await world.PassAsync(3);
        Assert.NotEmpty(world.Held);
        world.KernelFault = null;
        Assert.InRange((await world.UntilAsync(() => world.Held.IsEmpty)).TotalSeconds, 0, 1.1);
    });

    [Fact]
    public void Each_protocol_announces_its_own_selection_and_withdraws_it_when_the_node_cannot_forward()
    {
        var anycast = new Anycast();
        AddressWorld.Play("a b c", async world =>
        {
            Assert.Equal([IpAddress.Parse(Address)], anycast.Announced);
            Assert.Empty(world.Held);
            world.HasSwitch = false;
            await world.UntilAsync(() => anycast.Announced.Length == 0);
        }, others: anycast);
    }

    [Fact]
    public void A_protocol_that_fails_does_not_delay_another()
    {
        var anycast = new Anycast();
        AddressWorld.Play("a b c", world =>
        {
            Assert.Equal([IpAddress.Parse(Address)], anycast.Announced);
            return Task.CompletedTask;
        }, new KernelException(RejectionCode.Kernel, "list addresses", "refused", isTransient: false), anycast);
    }

    /// <summary>Every node announces every address, as with ECMP.</summary>
    private sealed class Anycast : IVirtualIpAnnouncer
    {
        public IpAddress[] Announced { get; private set; } = [];

        public ImmutableArray<IpAddress> Select(AddressAssignments.State places, NodeName node) => [.. places.ByAddress.Keys];

        public Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken) => Task.FromResult(Announced.ToImmutableArray());

        public Task AnnounceAsync(ImmutableArray<IpAddress> addresses, AddressAssignments.State? places, CancellationToken cancellationToken)
        {
            Announced = [.. addresses];
            return Task.CompletedTask;
        }
    }
}
