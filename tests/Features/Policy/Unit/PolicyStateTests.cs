using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class PolicyStateTests
{
    private static readonly PolicyRef Db = new("NetworkPolicy", "default", "db");

    private static readonly PolicyRule Rule = new(7, Db, "ingress[0]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept,
        null, ["pods app=web"], [new PortRange(PortRange.Tcp, 5432)]);

    private static readonly PodPolicies Pod = new("default", "db-0", null, false, true, false, [new AppliedRule(7), new AppliedRule(8, new PortRange(17, 53))]);

    [Fact]
    public void A_change_is_the_same_after_the_journal()
    {
        var change = new PoliciesChanged("NetworkPolicy default/db changed", [Rule], [3],
            [new PeerSetChanged("pods app=web", [Peer("10.244.1.5/32"), Peer("fd00::5/128 tcp/8080")], [Peer("10.244.1.4/32")])], ["old"], [Pod], ["default/gone"]);
        var read = JsonSerializer.SerializeToElement(change, PolicyJson.Default.PoliciesChanged).Deserialize(PolicyJson.Default.PoliciesChanged)!;
        Assert.Equal(Rule, Assert.Single(read.Rules));
        Assert.Equal(change.RemovedRules.AsEnumerable(), read.RemovedRules);
        Assert.Equal(change.Sets[0].Added.AsEnumerable(), read.Sets[0].Added);
        Assert.Equal(change.Sets[0].Removed.AsEnumerable(), read.Sets[0].Removed);
        Assert.Equal(Pod, Assert.Single(read.Pods));
        Assert.Equal(change.RemovedPods.AsEnumerable(), read.RemovedPods);
    }

    [Fact]
    public void Sets_grow_and_shrink_and_what_is_removed_is_gone()
    {
        var state = PolicyState.Empty
            .Apply(1, new PoliciesChanged("a", [Rule], [], [new PeerSetChanged("s", [Peer("10.0.0.1/32"), Peer("10.0.0.2/32")], [])], [], [Pod], []))
            .Apply(2, new PoliciesChanged("b", [], [], [new PeerSetChanged("s", [Peer("10.0.0.3/32")], [Peer("10.0.0.1/32")])], [], [], []));
        Assert.Equal(ImmutableSortedSet.Create(Peer("10.0.0.2/32"), Peer("10.0.0.3/32")), state.Sets["s"]);
        Assert.Equal(Pod, state.Pods["default/db-0"]);
        var end = state.Apply(3, new PoliciesChanged("c", [], [7], [], ["s"], [], ["default/db-0"]));
        Assert.True(end.IsEmpty);
        Assert.Equal(3, end.SequenceNr);
    }

    [Theory]
    [InlineData("tcp/80")]
    [InlineData("udp/8000-8010")]
    [InlineData("sctp")]
    public void Ports_are_read_as_they_are_written(string text) => Assert.Equal(text, PortRange.Parse(text).ToString());

    [Theory]
    [InlineData("gre/1")]
    [InlineData("tcp/")]
    [InlineData("tcp/9-8")]
    [InlineData("tcp/65536")]
    public void Other_ports_are_refused(string text) => Assert.False(PortRange.TryParse(text, null, out _));

    private static PolicyPeer Peer(string text) => PolicyPeer.Parse(text);
}
