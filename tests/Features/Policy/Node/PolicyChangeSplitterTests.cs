using System.Globalization;
using System.Text.Json;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class PolicyChangeSplitterTests
{
    private static readonly PolicyRef Db = new("NetworkPolicy", "default", "db");

    [Fact]
    public void A_small_change_is_one_event() =>
        Assert.Single(PolicyChangeSplitter.Split(new PoliciesChanged("x", [Rule(1)], [], [Set("s", 3)], [], [Pod(1)], []) { HasSynced = true }));

    [Fact]
    public void A_large_change_becomes_several_events_that_lead_to_the_same_state()
    {
        var before = PolicyState.Empty.Apply(1, new PoliciesChanged("x", [Rule(7)], [], [Set("old", 5)], [], [Pod(9)], []));
        var change = new PoliciesChanged("y", [.. Enumerable.Range(10, 300).Select(Rule)], [7], [Set("many", 5000), new PeerSetChanged("none", [], [])], ["old"],
            [.. Enumerable.Range(10, 300).Select(Pod)], ["default/pod-9"])
        { HasSynced = true };
        var parts = PolicyChangeSplitter.Split(change, 8000).ToList();
        Assert.True(parts.Count > 20);
        Assert.All(parts, p => Assert.InRange(JsonSerializer.Serialize(p, PolicyJson.Default.PoliciesChanged).Length, 1, 12_000));
        Assert.Equal([.. Enumerable.Repeat<bool?>(null, parts.Count - 1), true], parts.Select(p => p.HasSynced));

        var whole = before.Apply(2, change);
        var state = before;
        foreach (var part in parts)
        {
            // Nothing is named before it is there, and nothing is taken away while it is named.
            state = state.Apply(2, part);
            Assert.All(state.Rules.Values.SelectMany(r => r.Peers!.Value), set => Assert.Contains(set, state.Sets.Keys));
            Assert.All(state.Pods.Values.SelectMany(p => p.Rules), r => Assert.Contains(r.Rule, state.Rules.Keys));
        }
        Assert.Equal(whole.Rules, state.Rules);
        Assert.Equal(whole.Pods, state.Pods);
        Assert.Equal(whole.Sets.Keys, state.Sets.Keys);
        Assert.All(whole.Sets, s => Assert.True(s.Value.SetEquals(state.Sets[s.Key])));
        Assert.True(state.HasSynced);
    }

    private static PolicyRule Rule(int id) => new((uint)id, Db, $"ingress[{id}]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null,
        [id == 7 ? "old" : id == 1 ? "s" : "many"], null);

    private static PodPolicies Pod(int number) => new("default", string.Create(CultureInfo.InvariantCulture, $"pod-{number}"), null, false, true, false,
        [new AppliedRule((uint)(number == 9 ? 7 : number))]);

    private static PeerSetChanged Set(string name, int members) =>
        new(name, [.. Enumerable.Range(1, members).Select(i => new PolicyPeer(new Cidr(IpAddress.V4(0x0af40000u + (uint)i), 32)))], []);
}
