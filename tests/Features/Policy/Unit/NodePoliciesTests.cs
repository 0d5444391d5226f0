using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>What a node journals of policies, and what it leaves as it is.</summary>
[Trait("Feature", "policies")]
public sealed class NodePoliciesTests
{
    private const string FromWeb = """{"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}, {"ports": [{"port": 80}]}]}""";
    private static readonly PolicyRef P = new("NetworkPolicy", "shop", "p");

    private readonly TestCluster _cluster = new TestCluster().Pod("shop/db", "app=db", "10.0.0.1").Pod("shop/web", "app=web", "10.0.0.2");

    [Fact]
    public void A_restarted_agent_journals_nothing_and_keeps_the_rules_ids()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        var again = new NodePolicies();
        again.Set(NetworkPolicy("shop/p", FromWeb));
        again.SetPod(PodOf("shop/web", "app=web", "10.0.0.2"));
        again.SetPod(PodOf("shop/db", "app=db", "10.0.0.1"));
        Assert.True(again.ChangeFrom(_cluster.State, "a restart").IsEmpty);
        Assert.Equal(["pods app=web in namespace shop"], again.PendingSelectors.Select(s => s.ToString()));
    }

    [Fact]
    public void Ids_count_up_from_one_and_a_removed_one_is_not_given_again()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        Assert.Equal([1u, 2u], _cluster.State.Rules.Keys);
        _cluster.Policies.Remove(P);
        _cluster.Settle();
        Assert.Equal([1u, 2u], _cluster.Change.RemovedRules.AsEnumerable());
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        Assert.Equal([3u, 4u], _cluster.State.Rules.Keys);
    }

    [Fact]
    public void Behind_the_highest_id_the_lowest_free_one_is_next()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        var high = _cluster.State.Rules[1] with { Id = int.MaxValue, Part = "ingress[7]" };
        var state = _cluster.State with { Rules = _cluster.State.Rules.Remove(2).Add(high.Id, high) };
        var again = new NodePolicies();
        again.Set(NetworkPolicy("shop/p", FromWeb));
        again.SetPod(PodOf("shop/db", "app=db", "10.0.0.1"));
        var change = again.ChangeFrom(state, "a restart");
        Assert.Equal(2u, Assert.Single(change.Rules).Id);
        Assert.Equal(high.Id, Assert.Single(change.RemovedRules));
    }

    [Fact]
    public void A_changed_rule_keeps_its_id_and_pods_are_not_journalled_again()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb.Replace("80", "81", StringComparison.Ordinal))).Settle();
        Assert.Equal(2u, Assert.Single(_cluster.Change.Rules).Id);
        Assert.Empty(_cluster.Change.Pods);
        Assert.Empty(_cluster.Change.Sets);
    }

    [Fact]
    public void What_the_journal_did_not_take_is_given_again_with_the_same_ids()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb));
        var first = _cluster.Policies.ChangeFrom(_cluster.State, "first");
        var second = _cluster.Policies.ChangeFrom(_cluster.State, "second");
        Assert.Equal(first.Rules.AsEnumerable(), second.Rules);
        Assert.Equal(first.Pods.AsEnumerable(), second.Pods);
        Assert.Equal("second", second.Reason);
    }

    [Fact]
    public void Rules_are_journalled_only_while_they_judge_a_pod()
    {
        _cluster.Policy(NetworkPolicy("jobs/p", FromWeb)).Settle();
        Assert.True(_cluster.State.IsEmpty);
        _cluster.Pod("jobs/cron", "", "10.0.0.3").Settle();
        Assert.Equal(2, _cluster.State.Rules.Count);
        _cluster.Policies.RemovePod("jobs", "cron");
        Assert.True(_cluster.Settle().State.IsEmpty);
    }

    [Fact]
    public void Members_that_nobody_has_said_yet_stay_as_the_journal_has_them()
    {
        _cluster.Policy(NetworkPolicy("shop/p", FromWeb)).Settle();
        var again = new NodePolicies();
        again.Set(NetworkPolicy("shop/p", FromWeb));
        again.SetPod(PodOf("shop/db", "app=db", "10.0.0.1"));
        again.SetPod(PodOf("shop/web", "app=web", "10.0.0.2"));
        var selector = Assert.Single(again.FollowedSelectors);
        again.SetMembers(selector, [PolicyPeer.Parse("10.0.0.9/32")]);
        var change = Assert.Single(again.ChangeFrom(_cluster.State, "an answer").Sets);
        Assert.Equal("10.0.0.9/32", Assert.Single(change.Added).ToString());
        Assert.Equal("10.0.0.2/32", Assert.Single(change.Removed).ToString());
        Assert.Empty(again.PendingSelectors);
    }

    [Fact]
    public void Blocks_of_addresses_are_not_followed()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.0.0.0/9"]}}]}]}""")).Settle();
        Assert.Empty(_cluster.Policies.FollowedSelectors);
        Assert.Equal("except 10.0.0.0/9, 10.0.0.0/8", string.Join(", ", _cluster.State.Sets["10.0.0.0/8 except 10.0.0.0/9"]));
    }

    [Fact]
    public void A_pod_of_unknown_labels_is_closed_until_they_are_known()
    {
        _cluster.Policies.ClosePod("shop", "new");
        _cluster.Settle();
        Assert.Equal(new PodPolicies("shop", "new", null, true, true, true, []), Assert.Single(_cluster.State.Pods).Value);
        Assert.True(_cluster.Pod("shop/new", "", "10.0.0.4").Settle().State.IsEmpty);
        _cluster.Policies.ClosePod("shop", "new");
        Assert.False(_cluster.Allows("shop/web", "shop/new", "tcp/80"));
        _cluster.Policies.RemovePod("shop", "new");
        Assert.True(_cluster.Settle().State.IsEmpty);
    }

    [Fact]
    public void The_same_again_changes_nothing()
    {
        var policy = NetworkPolicy("shop/p", FromWeb);
        _cluster.Policy(policy).Settle();
        _cluster.Policy(policy).Policy(NetworkPolicy("shop/p", FromWeb)).Pod("shop/db", "app=db", "10.0.0.1").Namespace("shop", "");
        Assert.True(_cluster.Policies.ChangeFrom(_cluster.State, "nothing").IsEmpty);
    }
}
