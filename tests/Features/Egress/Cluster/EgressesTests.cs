using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Egress;
using Fabric.Egress.Agent;
using Fabric.Messages;
using static Fabric.Egress.Agent.Egresses;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "egress")]
public sealed class EgressesTests
{
    private static readonly DateTimeOffset At = new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero);
    private static readonly Egresses Entity = new();

    private State _state = Entity.Initial;

    [Fact]
    public void Each_object_gets_the_lowest_free_number_and_keeps_it_when_it_selects_others()
    {
        Assert.Equal("EgressAddress billing has number 1 and selects pods in namespaces team=a", Set("billing", "pods in namespaces team=a"));
        Assert.Equal("EgressAddress mail has number 2 and selects pods", Set("mail"));
        Assert.Equal("", Set("billing", "pods in namespaces team=a"));
        Assert.Equal("EgressAddress billing has number 1 and selects pods app=web", Set("billing", "pods app=web"));
        Assert.Equal("EgressAddress billing has number 3 and selects pods", Set("billing", uid: "another"));
    }

    [Fact]
    public void A_number_rests_before_another_object_gets_it()
    {
        Set("a");
        Assert.Equal("EgressAddress a no longer selects pods: it was deleted", Do(new Command.Remove("a", "it was deleted")));
        Assert.Equal("", Do(new Command.Remove("a", "it was deleted")));
        Assert.StartsWith("EgressAddress b has number 2", Set("b"), StringComparison.Ordinal);
        Assert.Equal("egress numbers 1 left quarantine", Do(new Command.EndQuarantine(_state.Quarantined)));
        Assert.StartsWith("EgressAddress c has number 1", Set("c"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_number_whose_key_is_a_networks_VNI_is_not_given()
    {
        Assert.StartsWith("EgressAddress a has number 2", Set("a", taken: [new EgressNumber(1).TunnelKey]), StringComparison.Ordinal);
        Assert.Equal("vni-in-use: a network has VNI 16760834, which is reserved for egress IPs: give that network one below 16760832",
            Set("a", taken: [new EgressNumber(2).TunnelKey]));
        Assert.StartsWith("vni-in-use: a network has VNI 16760832", Set("b", taken: [EgressLayout.ReplyKey]), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "all")]
    public void When_all_numbers_are_given_the_refusal_says_so()
    {
        for (var i = 0; i < EgressNumber.Max; i++)
            Set($"o{i}");
        Assert.Equal("pool-exhausted: the cluster has 4095 EgressAddress objects and 0 recently deleted ones, and the limit is 4095: delete some", Set("late"));
    }

    /// <summary>Random commands; after each event each object has a number of its own, and a repeat changes nothing.</summary>
    [Fact]
    public void No_number_is_ever_had_twice()
    {
        for (var seed = 1UL; seed <= 100; seed++)
        {
            var draw = new Draw(seed);
            _state = Entity.Initial;
            for (var step = 0; step < 100; step++)
            {
                var command = Any(draw);
                var when = $"seed {seed}, step {step}: {command}: {Do(command)}";
                Assert.True(Entity.Decide(_state, command, At) is Decision.Rejected or Decision.Accepted { Events.IsEmpty: true }, when);
                Assert.True(_state.Objects.Values.Select(o => o.Uid).Distinct(StringComparer.Ordinal).Count() == _state.Objects.Count, when);
                Assert.True(_state.Objects.All(o => o.Key == o.Value.Number && !_state.Quarantined.ContainsKey(o.Key)), when);
            }
        }
    }

    private Command Any(Draw draw)
    {
        var name = $"o{draw.Next(12)}";
        return draw.Next(4) switch
        {
            0 => new Command.Remove(name, "it was deleted"),
            1 => new Command.EndQuarantine(_state.Quarantined),
            _ => new Command.Set(name, name, $"pods n={draw.Next(3)}", draw.Next(5) == 0 ? [new EgressNumber((ushort)(1 + draw.Next(14))).TunnelKey] : []),
        };
    }

    private string Set(string name, string pods = "pods", string? uid = null, params ImmutableArray<Vni> taken) =>
        Do(new Command.Set(name, uid ?? name, pods, taken));

    private string Do(Command command)
    {
        switch (Entity.Decide(_state, command, At))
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
