using System.Text.Json;
using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

[Trait("Feature", "policies")]
public sealed class TracedPolicyTests
{
    [Fact]
    public void A_rule_without_a_network_peers_or_ports_can_be_read_back()
    {
        var rule = SamplePolicies.Rule(1, SamplePolicies.Lockdown, "ingress[0]", PolicyTier.Admin, 0, PolicyAction.Deny, null, null);
        var traced = new TracedPolicy(new NodeName("node-a"), "default/db", PolicyDirection.Ingress, "denied", rule, [], null);

        var read = JsonSerializer.SerializeToElement(traced, PolicyResultJson.Default.TracedPolicy).Deserialize(PolicyResultJson.Default.TracedPolicy)!;

        Assert.Equal(rule, read.Rule);
    }
}
