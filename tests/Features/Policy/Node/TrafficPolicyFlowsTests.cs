using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class TrafficPolicyFlowsTests
{
    private const string DenyPings = """{"action": "Deny", "to": [{"outside": {}}], "ports": [{"protocol": "ICMP", "type": 8}]}""";

    [Fact]
    public void The_documented_flows_are_planned()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md")).SkipWhile(line => line != "```traffic-policy-flows")
            .Skip(1).TakeWhile(line => line != "```").Where(line => !line.StartsWith('#')).Select(Flow.Parse).ToHashSet();

        Assert.Equal(4, documented.Count);
        Assert.Empty(documented.Except(FlowsOf([DenyPings], [IpAddress.Parse("172.30.0.2")]).Select(flow => flow with { Cookie = 0 })));
    }

    [Fact]
    public void A_node_address_costs_one_flow_however_many_rules_name_the_outside()
    {
        string[] rules = [DenyPings, .. Enumerable.Range(1, 20).Select(port => $$"""{"to": [{"outside": {} }], "ports": [{"port": {{port}} }]}""")];
        var nodes = Enumerable.Range(1, 500).Select(node => IpAddress.Parse($"2001:db8::{node}:1"));

        Assert.Equal(FlowsOf(rules, []).Length + 500, FlowsOf(rules, [.. nodes]).Length);
    }

    private static ImmutableArray<Flow> FlowsOf(string[] rules, ImmutableArray<IpAddress> nodes)
    {
        var spec = JsonElement.Parse($$"""{"podSelector": {}, "egress": [{{string.Join(',', rules)}}]}""");
        var (policies, state) = (new NodePolicies(), RandomPolicies.Start.WithPod("db", 11, [IpAddress.Parse("10.244.1.11")]));
        policies.Set(PolicyReader.Read(new TrafficPolicyObject(new ObjectMeta("p", "default"), spec)));
        policies.SetPod(new PodInfo("default", "db", ImmutableSortedDictionary<string, string>.Empty, [], []));
        policies.SetNodes([], state.Bridge.Configured!.ClusterCidrs);
        foreach (var selector in policies.PendingSelectors.Where(selector => selector.SelectsHosts))
            policies.SetMembers(selector, [.. nodes.Select(address => new PolicyPeer(new Cidr(address, address.Width)))]);
        return PolicyStates.PolicyFlowsOf(state.With(policies.ChangeFrom(state.Policies, "a policy")));
    }
}
