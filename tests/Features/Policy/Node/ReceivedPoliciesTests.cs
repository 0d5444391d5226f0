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
            var policies = new ReceivedPolicies(_ => { }, _ => null, TimeProvider.System);
            policies.Enqueue(new ChangedObject("a pod"), node => node.SetPod(new PodInfo("shop", "web", none, [], [])));
            policies.Enqueue(new ChangedObject("a policy"), node => node.Set(policy));
            policies.ApplyQueued();
            return journalled.Apply(1, policies.ChangeFrom(journalled));
        }
    }
}
