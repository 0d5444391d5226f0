using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.VirtualNetworks;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "virtual-networks")]
public sealed class VirtualNetworksTests
{
    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly VirtualNetworks Entity = new();
    private static readonly Vni DefaultVni = new(4097);

    private State _state = Entity.Initial;

    [Fact]
    public void Networks_get_the_next_vni_and_never_the_default_networks_or_one_of_a_deleted_network()
    {
        Assert.Equal("network blue created: VNI 4096, 10.9.0.0/24 (gateway 10.9.0.1, blocks of /26)", Create("blue"));
        Assert.Equal("network red created: VNI 4098, 10.9.0.0/24 (gateway 10.9.0.1, blocks of /26)", Create("red"));
        Assert.Equal("network red deleted, VNI 4098", Do(new Command.Delete(Name("red"))));
        Assert.Equal("network green created: VNI 4100, 10.9.0.0/24 (gateway 10.9.0.1, blocks of /26)", Create("green", vni: 4100));
        Assert.StartsWith("network red created: VNI 4099,", Create("red"), StringComparison.Ordinal);
        Assert.StartsWith("network grey created: VNI 4101,", Create("grey"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_network_is_created_once_and_not_changed()
    {
        Create("blue");
        Assert.Equal("", Create("blue"));
        Assert.Equal("", Create("blue", vni: 4096));
        Assert.StartsWith("network-exists:", Create("blue", vni: 5000), StringComparison.Ordinal);
        Assert.StartsWith("network-exists:", Create("blue", 0, Subnet("10.8.0.0/24", 26)), StringComparison.Ordinal);
    }

    [Fact]
    public void Routed_networks_have_no_address_in_common()
    {
        Assert.EndsWith(", routed", Route("left", "10.1.0.0/24"), StringComparison.Ordinal);
        Assert.Equal("network-invalid: network right can't be routed, because its subnets overlap those of network left, 10.1.0.0/24: "
            + "choose others, or make it isolated", Route("right", "10.1.0.0/16"));
        Assert.DoesNotContain("routed", Route("right", "10.1.0.0/16", NetworkRouting.RoutedIfDisjoint), StringComparison.Ordinal);
        Assert.EndsWith(", routed", Route("third", "10.2.0.0/24", NetworkRouting.RoutedIfDisjoint), StringComparison.Ordinal);
        Assert.Equal("", Route("right", "10.1.0.0/16", NetworkRouting.RoutedIfDisjoint));
        Assert.Equal("", Route("left", "10.1.0.0/24"));
        Assert.StartsWith("network-exists:", Route("left", "10.1.0.0/24", NetworkRouting.Isolated), StringComparison.Ordinal);

        string Route(string name, string cidr, NetworkRouting routing = NetworkRouting.Routed) =>
            Do(new Command.Create(Name(name), null, [Subnet(cidr, 26)], DefaultVni, ["mine"], routing));
    }

    [Theory]
    [InlineData("default", 0, "network-invalid: 'default' is the default network")]
    [InlineData("mine", 0, "network-invalid: 'mine' is the default network")]
    [InlineData("red", 4097, "vni-in-use: VNI 4097 is the default network's")]
    [InlineData("red", 7, "vni-in-use: VNI 7 is network blue's")]
    public void A_name_or_vni_that_is_taken_is_refused(string name, int vni, string reason)
    {
        Create("blue", vni: 7);
        Assert.StartsWith(reason, Create(name, vni), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.9.0.0/24", 23, "10.9.0.1", "the block prefix length in 10.9.0.0/24 must be 24 to 30, not 23")]
    [InlineData("10.9.0.0/24", 31, "10.9.0.1", "the block prefix length in 10.9.0.0/24 must be 24 to 30, not 31")]
    [InlineData("10.9.0.0/24", 26, "10.8.0.1", "the gateway 10.8.0.1 is not a host address in 10.9.0.0/24")]
    [InlineData("10.9.0.0/24", 26, "10.9.0.0", "the gateway 10.9.0.0 is not a host address in 10.9.0.0/24")]
    [InlineData("224.9.0.0/24", 26, "224.9.0.1", "224.9.0.0/24 overlaps 224.0.0.0/3")]
    public void A_subnet_that_cannot_work_is_refused(string cidr, int blocks, string gateway, string reason) =>
        Assert.StartsWith($"network-invalid: network blue: {reason}", Create("blue", 0,
            new NetworkSubnet(Cidr.Parse(cidr), IpAddress.Parse(gateway), [], blocks)), StringComparison.Ordinal);

    [Fact]
    public void A_network_has_one_subnet_per_family_which_contains_its_exclusions()
    {
        Assert.StartsWith("network-invalid: network blue: it needs a subnet", Create("blue", 0, []), StringComparison.Ordinal);
        Assert.StartsWith("network-invalid: network blue: it can have only one subnet per IP family",
            Create("blue", 0, Subnet("10.8.0.0/24", 26), Subnet("10.9.0.0/24", 26)), StringComparison.Ordinal);
        Assert.StartsWith("network-invalid: network blue: excluded addresses must be in 10.9.0.0/24, not 10.8.0.0/32",
            Create("blue", 0, Subnet("10.9.0.0/24", 26, "10.8.0.0/32")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_takes_one_block_of_each_family_and_keeps_it()
    {
        Create("blue", 0, Subnet("10.9.0.0/24", 26), Subnet("fd09::/64", 120));
        Assert.Equal("node a took 10.9.0.0/26, fd09::/120 of network blue", Take("a"));
        Assert.Equal("", Take("a"));
        Assert.Equal("node b took 10.9.0.64/26, fd09::100/120 of network blue", Take("b"));
        Assert.StartsWith("unknown-network: there is no network 'pink'; there are blue",
            Do(new Command.AllocateBlocks(Name("pink"), Node("a"))), StringComparison.Ordinal);
    }

    [Fact]
    public void Exhaustion_names_the_blocks_and_their_owners()
    {
        Create("blue", 0, Subnet("10.9.0.0/25", 26));
        Take("a");
        Take("b");
        Assert.Equal("blocks-exhausted: network blue: no free /26 in 10.9.0.0/25: 2 of 2 blocks are assigned to nodes a, b", Take("c"));
        Return("b");
        Assert.Equal("blocks-exhausted: network blue: no free /26 in 10.9.0.0/25: 1 of 2 blocks are assigned to node a, 1 are quarantined",
            Take("c"));
    }

    [Fact]
    public void A_released_block_is_available_to_its_owner_at_once_and_to_others_after_the_quarantine()
    {
        Create("blue");
        Take("a");
        Assert.StartsWith("10.9.0.0/26 of network blue released by node a", Return("a"), StringComparison.Ordinal);
        Assert.Equal("", Return("a"));
        Assert.Equal("node b took 10.9.0.64/26 of network blue", Take("b"));
        Assert.Equal("node a took 10.9.0.0/26 of network blue", Take("a"));
        Return("a");
        var rested = new Command.EndQuarantine(_state.Quarantined().ToImmutableSortedDictionary());
        Assert.Equal("10.9.0.0/26 of network blue left quarantine", Do(rested));
        Assert.Equal("", Do(rested));
        Assert.Equal("node c took 10.9.0.0/26 of network blue", Take("c"));
    }

    [Fact]
    public void A_restarted_quarantine_is_not_ended_by_the_earlier_timer()
    {
        Create("blue");
        Take("a");
        Return("a");
        var first = new Command.EndQuarantine(_state.Quarantined().ToImmutableSortedDictionary());
        Take("a");
        Do(new Command.ReleaseNodeBlocks(Name("blue"), Node("a"), "again"), At.AddSeconds(1));
        Assert.Equal("", Do(first));
    }

    [Fact]
    public void Blocks_that_are_excluded_or_contain_a_claim_are_not_assigned()
    {
        Create("blue", 0, Subnet("10.9.0.0/24", 26, "10.9.0.0/25"));
        Claim("a", "10.9.0.130");
        Assert.Equal("node b took 10.9.0.192/26 of network blue", Take("b"));
        Assert.EndsWith(", 1 have claimed addresses, 10.9.0.0/25 excluded", Take("c"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.8.0.9", "address-outside")]
    [InlineData("10.9.0.0", "address-reserved")]
    [InlineData("10.9.0.1", "address-reserved")]
    [InlineData("10.9.0.255", "address-reserved")]
    [InlineData("10.9.0.250", "address-reserved")]
    [InlineData("10.9.0.70", "address-held: it is in 10.9.0.64/26, node b's block")]
    [InlineData("10.9.0.200", "address-held: it is claimed by c0ffee/eth0 on node a")]
    public void An_address_is_claimed_only_if_no_other_pod_can_have_it(string address, string reason)
    {
        Create("blue", 0, Subnet("10.9.0.0/24", 26, "10.9.0.250/32"));
        Take("a");
        Take("b");
        Assert.StartsWith("node a claimed", Claim("a", "10.9.0.200"), StringComparison.Ordinal);
        Assert.Equal("", Claim("a", "10.9.0.200"));
        Assert.StartsWith(reason, Claim("c", address, "beef/eth0"), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_owner_can_release_a_claim()
    {
        Create("blue");
        Claim("a", "10.9.0.200");
        Assert.Equal("", Release("b", "10.9.0.200"));
        Assert.StartsWith("10.9.0.200 of network blue released", Release("a", "10.9.0.200"), StringComparison.Ordinal);
        Assert.Equal("", Release("a", "10.9.0.200"));
    }

    [Fact]
    public void Only_the_previous_owner_can_claim_an_address_in_a_quarantined_block()
    {
        Create("blue");
        Take("a");
        Return("a");
        Assert.StartsWith("address-held: it is in 10.9.0.0/26, which another node released and is still quarantined",
            Claim("b", "10.9.0.9"), StringComparison.Ordinal);
        Assert.StartsWith("node a claimed 10.9.0.9", Claim("a", "10.9.0.9"), StringComparison.Ordinal);
        Release("a", "10.9.0.9");
        Do(new Command.EndQuarantine(_state.Quarantined().ToImmutableSortedDictionary()));
        Assert.StartsWith("node b claimed 10.9.0.9", Claim("b", "10.9.0.9"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_claim_is_quarantined_after_a_node_removal_but_not_after_a_normal_release()
    {
        Create("blue");
        Claim("a", "10.9.0.9");
        Release("a", "10.9.0.9");
        Claim("b", "10.9.0.9");
        Do(new Command.FreeNodes([Node("b")], "removed"));
        Assert.StartsWith("address-held: it is in 10.9.0.9/32, which another node released", Claim("a", "10.9.0.9"), StringComparison.Ordinal);
        Assert.Equal("node a took 10.9.0.64/26 of network blue", Take("a"));
        Assert.StartsWith("node b claimed 10.9.0.9", Claim("b", "10.9.0.9"), StringComparison.Ordinal);
        Do(new Command.FreeNodes([Node("b")], "removed"));
        var rested = new Command.EndQuarantine(_state.Quarantined().ToImmutableSortedDictionary());
        Assert.NotEqual("", Do(rested));
        Assert.Equal("", Do(rested));
        Assert.Equal("node c took 10.9.0.0/26 of network blue", Take("c"));
    }

    [Fact]
    public void A_network_in_use_is_not_deleted_and_the_nodes_are_named()
    {
        Create("blue");
        Take("a");
        Claim("b", "10.9.0.200");
        Assert.StartsWith("network-in-use: network blue is in use on nodes a, b", Do(new Command.Delete(Name("blue"))), StringComparison.Ordinal);
        Do(new Command.FreeNodes([Node("a"), Node("b")], "removed"));
        Assert.Equal("network blue deleted, VNI 4096", Do(new Command.Delete(Name("blue"))));
        Assert.Equal("", Do(new Command.Delete(Name("blue"))));
        var gone = Assert.Single(_state.Deleted);
        Assert.NotEmpty(Do(new Command.Purge(gone)));
        Assert.StartsWith("unknown-network", Do(new Command.Delete(Name("blue"))), StringComparison.Ordinal);
    }

    [Fact]
    public void Blocks_whose_release_may_be_in_flight_are_assigned_again()
    {
        Create("blue");
        Take("a");
        var before = _state;
        Assert.Equal("", Do(new Command.AllocateBlocks(Name("blue"), Node("a"))));

        // The return was decided on the same state, so the store refuses it once this event is there.
        Assert.NotEmpty(Do(new Command.AllocateBlocks(Name("blue"), Node("a"), MayBeReleasing: true)));

        Assert.Equal<Cidr>(before.Networks[Name("blue")].Allocations["uid-a"].Blocks, _state.Networks[Name("blue")].Allocations["uid-a"].Blocks);
    }

    [Fact]
    public void The_allocations_of_a_removed_node_are_released_in_every_network()
    {
        Create("blue");
        Create("red");
        Take("a");
        Claim("a", "10.9.0.200");
        Do(new Command.AllocateBlocks(Name("red"), Node("a")));
        var free = new Command.FreeNodes([Node("a")], "removed");
        Assert.Equal(3, Do(free).Split(" | ").Length);
        Assert.Equal("", Do(free));
        Assert.False(_state.HasAllocations("uid-a"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Random_commands_are_idempotent_and_never_assign_a_vni_block_or_address_twice(int seed)
    {
        var draw = new Draw((ulong)seed);
        var vnis = new HashSet<Vni>();
        for (var step = 0; step < 3_000; step++)
        {
            var name = Name($"n{draw.Next(3)}");
            var node = Node($"{(char)('a' + draw.Next(5))}");
            var attachment = AttachmentId.Parse($"c{draw.Next(4)}/eth0");
            var address = IpAddress.Parse($"10.9.0.{draw.Next(128)}");
            Command command = draw.Next(10) switch
            {
                0 => new Command.Create(name, draw.Next(3) == 0 ? new Vni((uint)(4096 + draw.Next(40))) : null,
                    [Subnet("10.9.0.0/25", 27, "10.9.0.32/28")], DefaultVni, []),
                1 => new Command.Delete(name),
                2 or 3 => new Command.AllocateBlocks(name, node),
                4 => new Command.ReleaseNodeBlocks(name, node, "gone"),
                5 or 6 => new Command.ClaimAddress(name, node, attachment, address),
                7 => new Command.ReleaseClaim(name, node, attachment, address, "gone"),
                8 => new Command.FreeNodes([node], "removed"),
                _ => new Command.EndQuarantine(_state.Quarantined().ToImmutableSortedDictionary()),
            };
            var before = _state;
            var done = Do(command, At.AddSeconds(step));
            if (command is Command.Create { Vni: null } && !_state.Networks.IsEmpty && before.LastVni != _state.LastVni)
                Assert.True(vnis.Add(_state.Networks[name].Vni), "no VNI is given twice");
            if (!ReferenceEquals(before, _state))
                Assert.Equal("", Do(command, At.AddSeconds(step)));
            MustHold();
        }
    }

    private void MustHold()
    {
        Assert.Equal(_state.Networks.Count, _state.Networks.Values.Select(n => n.Vni).Append(DefaultVni).Distinct().Count() - 1);
        foreach (var network in _state.Networks.Values)
        {
            var blocks = network.Allocations.Values.SelectMany(h => h.Blocks).ToList();
            Assert.Equal(blocks.Count, blocks.Distinct().Count());
            Assert.All(network.Claims.Keys, a => Assert.DoesNotContain(blocks, b => b.Contains(a)));
            Assert.All(blocks, b => Assert.DoesNotContain(b, network.Quarantined.Keys));
            Assert.All(network.Claims, c => Assert.DoesNotContain(
                network.Quarantined, r => r.Key.Contains(c.Key) && r.Value.Uid != c.Value.Uid));
        }
    }

    private static NetworkName Name(string name) => new(name);

    private static NodeRef Node(string name) => new(new NodeName(name), $"uid-{name}");

    private static NetworkSubnet Subnet(string cidr, int blocks, params string[] excluded) =>
        new(Cidr.Parse(cidr), Cidr.Parse(cidr).At(1), [.. excluded.Select(e => Cidr.Parse(e))], blocks);

    private string Create(string name, int vni = 0, params NetworkSubnet[]? subnets) => Do(new Command.Create(
        Name(name), vni == 0 ? null : new Vni((uint)vni), [.. subnets!], DefaultVni, ["mine"]));

    private string Create(string name, int vni = 0) => Create(name, vni, Subnet("10.9.0.0/24", 26));

    private string Take(string node) => Do(new Command.AllocateBlocks(Name("blue"), Node(node)));

    private string Return(string node) => Do(new Command.ReleaseNodeBlocks(Name("blue"), Node(node), "its last pod is gone"));

    private string Claim(string node, string address, string attachment = "c0ffee/eth0") => Do(new Command.ClaimAddress(
        Name("blue"), Node(node), AttachmentId.Parse(attachment), IpAddress.Parse(address)));

    private string Release(string node, string address) => Do(new Command.ReleaseClaim(
        Name("blue"), Node(node), AttachmentId.Parse("c0ffee/eth0"), IpAddress.Parse(address), "gone"));

    /// <summary>The events' texts, or the refusal's code and message.</summary>
    private string Do(Command command, DateTimeOffset? at = null)
    {
        var decision = Entity.Decide(_state, command, at ?? At);
        if (decision is Decision.Rejected rejected)
            return $"{rejected.Reason.Code.ToText()}: {rejected.Reason.Message}";
        var accepted = Assert.IsType<Decision.Accepted>(decision);
        foreach (var e in accepted.Events)
            _state = Entity.Evolve(_state, e);
        return string.Join(" | ", accepted.Events.Select(e => e.Describe()));
    }
}
