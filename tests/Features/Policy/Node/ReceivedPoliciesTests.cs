using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class ReceivedPoliciesTests
{
    [Fact]
    public void Merged_changes_name_a_single_edit_before_the_objects_that_flap()
    {
        var policies = new ReceivedPolicies(_ => null);
        for (var i = 0; i < 18; i++)
            policies.Enqueue($"Pod shop/p{i % 9} changed", 0, _ => { });
        policies.Enqueue("NetworkPolicy shop/db changed", 0, _ => { });

        Assert.Matches("^NetworkPolicy shop/db changed(; Pod shop/p. changed){7}; and 2 more$", policies.DescribeQueued());
    }

    [Fact]
    public void A_new_domain_label_is_unpredictable_and_a_restart_keeps_a_journalled_one()
    {
        var none = ImmutableSortedDictionary<string, string>.Empty;
        var policy = PolicyReader.Read(new NetworkPolicyObject(new ObjectMeta("web", "shop") { Annotations = none.Add(PolicyReader.EgressDomains, "a.test") },
            JsonElement.Parse("""{"podSelector": {}, "policyTypes": ["Egress"]}""")));

        var first = StartAgent(PolicyState.Empty);

        Assert.NotEqual(first.Rules[1].DomainLabel, StartAgent(PolicyState.Empty).Rules[1].DomainLabel);
        Assert.Equal(first.Rules[1].DomainLabel, StartAgent(first).Rules[1].DomainLabel);

        PolicyState StartAgent(PolicyState journalled)
        {
            var policies = new ReceivedPolicies(_ => null);
            policies.Enqueue(null, 0, node => node.SetPod(new PodInfo("shop", "web", none, [], [])));
            policies.Enqueue(null, 0, node => node.Set(policy));
            return journalled.Apply(1, policies.ChangeFrom(journalled, policies.ApplyAll("a test", 0)));
        }
    }
}
