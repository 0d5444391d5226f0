using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.VirtualIps;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "load-balancer")]
public sealed class ClusterAddressesTests
{
    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly ClusterAddresses Entity = new();

    private State _state = Entity.Initial;

    [Fact]
    public void Holders_get_the_lowest_free_address_of_their_first_pool_that_has_one()
    {
        Pool("a", "192.0.2.1-192.0.2.2", "2001:db8::1");
        Pool("b", "198.51.100.7");
        Assert.Equal("192.0.2.1 of address pool a was assigned to Service shop/web", Give("web", pools: ["a", "b"]));
        Assert.Equal("2001:db8::1 of address pool a was assigned to Service shop/web", Give("web", isV6: true, pools: ["a", "b"]));
        Assert.Equal("192.0.2.2 of address pool a was assigned to Service shop/api", Give("api", pools: ["a", "b"]));
        Assert.Equal("198.51.100.7 of address pool b was assigned to Service shop/mail", Give("mail", pools: ["a", "b"]));
        Assert.Equal("pool-exhausted: all 3 IPv4 addresses for it are in use (a: 192.0.2.1-192.0.2.2, 2001:db8::1; b: 198.51.100.7)",
            Give("late", pools: ["a", "b"]));
        Assert.Equal("", Give("web", pools: ["b"]));
    }

    [Fact]
    public void Without_a_pool_the_refusal_says_which_there_are()
    {
        Assert.Equal("pool-exhausted: no address pool matches it (there is none)", Give("web", pools: []));
        Pool("a", "192.0.2.1");
        Assert.Equal("pool-exhausted: no address pool matches it (there are a)", Give("web", pools: []));
        Assert.Equal("pool-exhausted: no matching address pool has IPv6 addresses (a: 192.0.2.1)", Give("web", isV6: true, pools: ["a"]));
    }

    [Fact]
    public void An_address_that_came_back_rests_unless_its_holder_comes_again_or_no_other_is_left()
    {
        Pool("a", "192.0.2.1-192.0.2.3");
        Give("web");
        Give("api");
        Assert.Equal("192.0.2.1 was released by Service shop/web: it is gone", Return("web", "192.0.2.1"));
        Assert.Equal("", Return("web", "192.0.2.1"));
        Return("api", "192.0.2.2");
        Assert.StartsWith("192.0.2.3 ", Give("mail"), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.2 ", Give("api", uid: "another"), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.1 ", Give("late"), StringComparison.Ordinal);
        Return("mail", "192.0.2.3");
        Assert.Equal("192.0.2.3 left quarantine", Do(new Command.EndQuarantine(_state.Quarantined)));
        Assert.StartsWith("192.0.2.3 ", Give("new"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_rest_that_began_anew_is_not_ended_by_who_saw_the_earlier_one()
    {
        Pool("a", "192.0.2.1");
        Give("web");
        Return("web", "192.0.2.1");
        var seen = _state.Quarantined;
        Give("api");
        Return("api", "192.0.2.1");
        Assert.Equal("", Do(new Command.EndQuarantine(seen)));
    }

    [Fact]
    public void A_certain_address_is_given_if_it_is_free_and_replaces_the_one_before()
    {
        Pool("a", "192.0.2.1-192.0.2.9");
        Give("web");
        Assert.Equal("address-held: 192.0.2.1 is in use by Service shop/web", Give("api", desired: "192.0.2.1"));
        Assert.Equal("address-outside: 198.51.100.7 is in no matching address pool (a: 192.0.2.1-192.0.2.9)", Give("api", desired: "198.51.100.7"));
        Assert.Equal("192.0.2.1 was released by Service shop/web: Service shop/web asks for 192.0.2.7 instead; "
            + "192.0.2.7 of address pool a was assigned to Service shop/web", Give("web", desired: "192.0.2.7"));
        Assert.Equal("", Give("web", desired: "192.0.2.7"));
        Assert.StartsWith("address-held", Give("api", desired: "192.0.2.7"), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.1 ", Give("api", desired: "192.0.2.1"), StringComparison.Ordinal);
    }

    [Fact]
    public void Holders_share_an_address_by_one_key_while_no_port_is_the_same()
    {
        Pool("a", "192.0.2.1-192.0.2.9");
        var (tcp, udp) = (new AddressSharing("dns", ["TCP/53"]), new AddressSharing("dns", ["UDP/53"]));
        Assert.EndsWith("assigned to Service shop/tcp, shared by 'dns' with TCP/53", Give("tcp", sharing: tcp), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.1 ", Give("udp", sharing: udp), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.2 ", Give("other", sharing: udp with { Key = "other" }), StringComparison.Ordinal);
        Assert.StartsWith("address-held: 192.0.2.1 is in use by Service shop/tcp, Service shop/udp, whose sharing key differs or whose ports conflict",
            Give("third", desired: "192.0.2.1", sharing: tcp), StringComparison.Ordinal);
        Assert.Equal("192.0.2.1 was released by Service shop/udp: Service shop/tcp has it too, and they can't share it any more", Give("udp", sharing: tcp));
        Assert.Empty(_state.Quarantined);
        Assert.StartsWith("192.0.2.3 ", Give("udp", sharing: tcp), StringComparison.Ordinal);
        Assert.StartsWith("192.0.2.1 ", Give("tcp"), StringComparison.Ordinal);
        Assert.Null(Assert.Single(_state.Allocations[IpAddress.Parse("192.0.2.1")]).Sharing);
    }

    [Fact]
    public void What_was_given_stays_when_its_pool_changes_or_goes()
    {
        Pool("a", "192.0.2.1-192.0.2.9");
        Give("web");
        Assert.Equal("address pool a has 198.51.100.7", Pool("a", "198.51.100.7"));
        Assert.Equal("", Pool("a", "198.51.100.7"));
        Assert.Equal("", Give("web"));
        Assert.Equal("address pool a assigns no more addresses: gone", Do(new Command.RemovePool("a", "gone")));
        Assert.Equal("", Do(new Command.RemovePool("a", "gone")));
        Assert.Equal("", Give("web"));
        Assert.Single(_state.Allocations);
    }

    [Fact]
    public void A_snapshot_gives_the_state_back()
    {
        Pool("b", "192.0.2.1-192.0.2.9");
        Pool("A", "2001:db8::-2001:db8::ffff");
        Give("web", sharing: new AddressSharing("k", ["TCP/80"]));
        Give("api");
        Return("api", "192.0.2.2");
        var stored = JsonSerializer.Serialize(_state, Entity.StateJson);
        _state = JsonSerializer.Deserialize(stored, Entity.StateJson)!;
        Assert.Equal(stored, JsonSerializer.Serialize(_state, Entity.StateJson));
        Assert.Equal("", Give("web", sharing: new AddressSharing("k", ["TCP/80"])));
        Assert.Equal((1, 1, 7L), _state.Count(_state.Pools["b"]));
    }

    /// <summary>Random commands; after each event the address rules hold, and a repeat changes nothing.</summary>
    [Fact]
    public void No_address_is_ever_had_twice()
    {
        for (var seed = 1UL; seed <= 200; seed++)
        {
            var draw = new Draw(seed);
            _state = Entity.Initial;
            for (var step = 0; step < 100; step++)
            {
                var command = Any(draw);
                var said = Do(command, TimeSpan.FromSeconds(step));
                Check($"seed {seed}, step {step}: {command}: {said}");
                if (Entity.Decide(_state, command, At) is Decision.Accepted again && said != "" && !said.Contains("can't share it any more", StringComparison.Ordinal))
                    Assert.True(again.Events.IsEmpty, $"seed {seed}, step {step}: {command} is not done after: {said}");
            }
        }
    }

    private Command Any(Draw draw)
    {
        var name = $"s{draw.Next(6)}";
        var address = IpAddress.Parse($"192.0.2.{1 + draw.Next(6)}");
        return draw.Next(11) switch
        {
            10 => new Command.EndQuarantine(_state.Quarantined),
            0 => new Command.SetPool($"p{draw.Next(2)}", [new AddressRange(IpAddress.Parse("192.0.2.1"), address)]),
            1 => new Command.RemovePool($"p{draw.Next(2)}", "gone"),
            2 or 3 => new Command.ReleaseIp(Holder(name), address, "gone"),
            _ => new Command.AllocateIp(Holder(name), false, draw.Next(2) == 0 ? ["p0", "p1"] : ["p1"], draw.Next(3) == 0 ? address : null,
                draw.Next(3) == 0 ? address : null, draw.Next(2) == 0 ? null : new AddressSharing($"k{draw.Next(2)}", [$"TCP/{draw.Next(3)}"])),
        };
    }

    private void Check(string when)
    {
        foreach (var (address, uses) in _state.Allocations)
        {
            Assert.False(uses.IsEmpty || _state.Quarantined.ContainsKey(address), when);
            Assert.True(uses.Length == 1 || uses.All(u => u.Sharing is not null) && uses.Select(u => u.Sharing!.Key).Distinct().Count() == 1, when);
            var ports = uses.SelectMany(u => u.Sharing?.Ports ?? []).ToList();
            Assert.True(ports.Count == ports.Distinct().Count(), when);
        }
        var holders = _state.Allocations.SelectMany(h => h.Value.Select(u => (u.Owner.Uid, h.Key.IsV6))).ToList();
        Assert.True(holders.Count == holders.Distinct().Count(), when);
        CheckFound(when);
    }

    /// <summary>What is found without a search is what a search finds, also after a snapshot, which does not have the index.</summary>
    private void CheckFound(string when)
    {
        for (var name = 0; name < 6; name++)
        {
            var uid = Holder($"s{name}").Uid;
            var held = _state.Allocations.Where(h => h.Value.Any(u => u.Owner.Uid == uid)).Select(h => (IpAddress?)h.Key).FirstOrDefault();
            Assert.True(_state.Find(uid, isV6: false)?.Address == held, when);
        }
        var stored = new State(_state.Pools, _state.Allocations, _state.Quarantined);
        foreach (var (first, last) in new[] { (0, 7), (1, 6), (2, 3), (4, 4) })
        {
            var range = new AddressRange(At(first), At(last));
            var free = Enumerable.Range(first, last - first + 1).Select(i => (IpAddress?)At(i))
                .FirstOrDefault(a => !_state.Allocations.ContainsKey(a!.Value) && !_state.Quarantined.ContainsKey(a.Value));
            Assert.True(_state.Index.LowestFree(range) == free && stored.Index.LowestFree(range) == free, when);
            var counted = (_state.Allocations.Keys.Count(range.Contains), _state.Quarantined.Keys.Count(range.Contains));
            Assert.True(_state.Index.Count([range]) == counted && stored.Index.Count([range]) == counted, when);
        }
        foreach (var index in new[] { _state.Index, stored.Index })
        {
            Assert.True(index.ByAge.SequenceEqual(_state.Quarantined.Select(r => (r.Value.Since, r.Key)).OrderBy(r => r.Since)), when);
            Assert.True(index.QuarantinedFor(Holder("s0", "another"))
                .SequenceEqual(_state.Quarantined.Where(r => r.Value.Owner.Name == "s0").Select(r => r.Key)), when);
            Assert.True(index.BySharingKey["k0"].SequenceEqual(_state.Allocations.Where(h => h.Value[0].Sharing?.Key == "k0").Select(h => h.Key)), when);
        }

        static IpAddress At(int host) => IpAddress.Parse("192.0.2.0").Plus((UInt128)host);
    }

    private static AddressOwner Holder(string name, string? uid = null) => new("Service", "shop", name, uid ?? $"uid-{name}");

    private string Pool(string name, params string[] ranges) => Do(new Command.SetPool(name, [.. ranges.Select(r => AddressRange.Parse(r))]));

    private string Give(string name, bool isV6 = false, ImmutableArray<string>? pools = null, string? desired = null, AddressSharing? sharing = null,
        string? uid = null) =>
        Do(new Command.AllocateIp(Holder(name, uid), isV6, pools ?? ["a", "b"], desired is null ? null : IpAddress.Parse(desired), null, sharing));

    private string Return(string name, string address) => Do(new Command.ReleaseIp(Holder(name), IpAddress.Parse(address), "it is gone"));

    private string Do(Command command, TimeSpan later = default)
    {
        switch (Entity.Decide(_state, command, At + later))
        {
            case Decision.Accepted accepted:
                _state = accepted.Events.Aggregate(_state, Entity.Evolve);
                return string.Join("; ", accepted.Events.Select(e => e.Describe()));
            case Decision.Rejected rejected:
                return $"{rejected.Reason.Code.ToText()}: {rejected.Reason.Message}";
            case var other:
                throw new InvalidOperationException(other.ToString());
        }
    }
}
