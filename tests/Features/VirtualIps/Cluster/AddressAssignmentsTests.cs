using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.VirtualIps;
using static Fabric.VirtualIps.AddressAssignments;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "load-balancer")]
public sealed class AddressAssignmentsTests
{
    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly AddressAssignments Entity = new();

    private State _state = Entity.Initial;

    [Fact]
    public void Addresses_spread_over_the_nodes_and_stay_where_they_are()
    {
        Sync("a b c", "192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4 192.0.2.5 192.0.2.6");
        Assert.Equal([2, 2, 2], Names("a b c").Select(n => _state.AddressesOn(n).Length));
        Assert.Equal("", Sync("a b c", "192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4 192.0.2.5 192.0.2.6"));
        var before = _state.ByAddress;
        Assert.Equal("node d may announce virtual IPs", Sync("a b c d", "192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4 192.0.2.5 192.0.2.6"));
        Assert.Equal(before, _state.ByAddress);
        Assert.Equal("no node announces 192.0.2.1, 192.0.2.2 any more: released", Sync("a b c d", "192.0.2.3 192.0.2.4 192.0.2.5 192.0.2.6"));
    }

    [Fact]
    public void A_node_that_fails_loses_its_addresses_until_it_returns()
    {
        Sync("a b", "192.0.2.1");
        var (first, second) = _state.AddressesOn(new NodeName("a")).IsEmpty ? ("b", "a") : ("a", "b");
        Assert.Equal($"node {first} announces no virtual IPs: it is silent; node {second} announces 192.0.2.1: node {first} can't announce it: it is silent",
            Fail(first, "it is silent"));
        Assert.Equal("", Fail(first, "another one says so too"));
        Assert.Equal($"node {second} announces no virtual IPs: Open vSwitch is away; no node announces 192.0.2.1: "
            + "every eligible node has failed: a (" + _state.Failed.GetValueOrDefault(new NodeName("a"), new Failure("Open vSwitch is away", At)).Reason + "), b ("
            + _state.Failed.GetValueOrDefault(new NodeName("b"), new Failure("Open vSwitch is away", At)).Reason + ")",
                Fail(second, "Open vSwitch is away"));
        Assert.Equal("", Sync("a b", "192.0.2.1"));
        Assert.Equal($"node {first} can announce virtual IPs again; node {first} announces 192.0.2.1: a node may announce it again", Return(first));
        Assert.Equal($"node {second} can announce virtual IPs again", Return(second));
        Assert.Equal("", Return(second));
        Assert.Equal(new NodeName(first), _state.ByAddress[IpAddress.Parse("192.0.2.1")].Node);
    }

    [Fact]
    public void Of_two_nodes_that_report_each_other_the_first_one_is_heard()
    {
        Sync("a b c", "192.0.2.1@a,b");
        Assert.StartsWith("node b announces no virtual IPs: it is silent", Fail("b", "it is silent", by: "a"), StringComparison.Ordinal);
        Assert.Equal("", Fail("a", "it is silent", by: "b"));
        Assert.Equal(new NodeName("a"), _state.ByAddress[IpAddress.Parse("192.0.2.1")].Node);
    }

    [Fact]
    public void A_node_that_may_not_answer_any_more_says_why()
    {
        Sync("a", "192.0.2.1");
        Assert.Equal("node b may announce virtual IPs; node a may not announce virtual IPs: it is drained; "
            + "node b announces 192.0.2.1: node a is no longer eligible: it is drained", Sync("b", "192.0.2.1", a: "it is drained"));
        Assert.Equal("node b may not announce virtual IPs: no longer a member; no node announces 192.0.2.1: "
            + "no node is eligible to announce it; node a: it is drained", Sync("", "192.0.2.1", a: "it is drained"));
    }

    [Fact]
    public void An_address_whose_only_endpoint_is_on_a_drained_node_names_that_node()
    {
        Sync("b", "192.0.2.1@a 2001:db8::1@c", a: "it is drained");

        Assert.Equal("no node is eligible to announce it; node a: it is drained", _state.ByAddress[IpAddress.Parse("192.0.2.1")].Reason);
        Assert.Equal("no node is eligible to announce it", _state.ByAddress[IpAddress.Parse("2001:db8::1")].Reason);
    }

    [Fact]
    public void An_address_whose_Service_asks_for_it_is_only_at_nodes_with_endpoints()
    {
        Sync("a b c", "192.0.2.1@b");
        Assert.Equal(new NodeName("b"), _state.ByAddress[IpAddress.Parse("192.0.2.1")].Node);
        Assert.Equal("node c announces 192.0.2.1: node b has no endpoint of its Service any more", Sync("a b c", "192.0.2.1@c"));
        Assert.Equal("node c announces 192.0.2.1: node b has no endpoint of its Service any more", Sync("a b c", "192.0.2.1@a,c"));
        Assert.Equal("no node announces 192.0.2.1: its Service has externalTrafficPolicy Local, and no eligible node has an endpoint",
            Sync("a b c", "192.0.2.1@"));
        Assert.Equal("", Sync("a b c", "192.0.2.1@"));
        Assert.EndsWith(" announces 192.0.2.1: a node may announce it again", Sync("a b c", "192.0.2.1"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_gives_the_state_back()
    {
        Sync("a b c", "192.0.2.1@b 192.0.2.2 2001:db8::1@");
        Fail("a", "it is silent");
        var stored = JsonSerializer.Serialize(_state, Entity.StateJson);
        _state = JsonSerializer.Deserialize(stored, Entity.StateJson)!;
        Assert.Equal(stored, JsonSerializer.Serialize(_state, Entity.StateJson));
        Assert.Equal("", Sync("a b c", "192.0.2.1@b 192.0.2.2 2001:db8::1@"));
        Assert.Equal("", Fail("a", "it is silent"));
    }

    [Fact]
    public void More_addresses_than_a_commit_holds_are_placed_step_by_step()
    {
        var addresses = string.Join(' ', Enumerable.Range(0, 4_500).Select(i => $"198.18.{i / 250}.{1 + i % 250}"));
        for (var commits = 0; commits < 3; commits++)
            Assert.NotEqual("", Sync("a b c", addresses));
        Assert.Equal("", Sync("a b c", addresses));
        Assert.Equal([1_500, 1_500, 1_500], Names("a b c").Select(n => _state.AddressesOn(n).Length));
    }

    /// <summary>Random commands: each address that can be at a node is at one that may and can answer, and stays there without need.</summary>
    [Fact]
    public void Every_address_is_where_it_may_be()
    {
        for (var seed = 1UL; seed <= 300; seed++)
        {
            var draw = new Draw(seed);
            _state = Entity.Initial;
            for (var step = 0; step < 60; step++)
            {
                var (before, command) = (_state, Any(draw));
                var when = $"seed {seed}, step {step}: {command}: {Do(command)}";
                foreach (var (address, place) in _state.ByAddress)
                {
                    var may = _state.Nodes.Where(n => _state.IsReady(n) && place.IsCandidate(n)).ToList();
                    Assert.True(place.Node is { } node ? may.Contains(node) : may.Count == 0, when);
                    if (before.ByAddress.GetValueOrDefault(address)?.Node is { } old && may.Contains(old))
                        Assert.True(old == place.Node, when);
                }
                Assert.True(Do(command) == "", $"{when}; and again");
            }
        }
    }

    private static Command Any(Draw draw) => draw.Next(5) switch
    {
        0 => new Command.FailNode(Node(draw), "it is silent"),
        1 => new Command.RecoverNode(Node(draw)),
        _ => new Command.Sync(
            Enumerable.Range(1, 5).Where(_ => draw.Next(3) > 0).ToImmutableSortedDictionary(i => IpAddress.Parse($"192.0.2.{i}"),
                _ => draw.Next(3) == 0 ? Names("a b c d").Where(_ => draw.Next(2) == 0).ToImmutableArray() : (ImmutableArray<NodeName>?)null),
            Names("a b c d").Where(_ => draw.Next(4) > 0).ToImmutableSortedDictionary(n => n, _ => draw.Next(4) == 0 ? "it is drained" : null)),
    };

    private static NodeName Node(Draw draw) => Names("a b c d").ElementAt(draw.Next(4));

    private static IEnumerable<NodeName> Names(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(n => new NodeName(n));

    /// <param name="wanted">Each as ADDRESS or ADDRESS@NODE,NODE.</param>
    /// <param name="a">Why node a may not answer.</param>
    private string Sync(string nodes, string wanted, string? a = null)
    {
        var may = Names(nodes).ToImmutableSortedDictionary(n => n, _ => (string?)null);
        return Do(new Command.Sync(
            wanted.Split(' ').Select(w => w.Split('@')).ToImmutableSortedDictionary(w => IpAddress.Parse(w[0]),
                w => w is [_, var among] ? [.. Names(among.Replace(',', ' '))] : (ImmutableArray<NodeName>?)null),
            a is null ? may : may.SetItem(new NodeName("a"), a)));
    }

    private string Fail(string node, string reason, string? by = null) =>
        Do(new Command.FailNode(new NodeName(node), reason, by is null ? null : new NodeName(by)));

    private string Return(string node) => Do(new Command.RecoverNode(new NodeName(node)));

    private string Do(Command command)
    {
        var accepted = Assert.IsType<Decision.Accepted>(Entity.Decide(_state, command, At));
        _state = accepted.Events.Aggregate(_state, Entity.Evolve);
        return string.Join("; ", accepted.Events.Select(e => e.Describe()));
    }
}
