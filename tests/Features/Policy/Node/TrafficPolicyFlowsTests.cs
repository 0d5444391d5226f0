using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class TrafficPolicyFlowsTests
{
    private const string DenyPings = """{"action": "Deny", "to": [{"outside": {}}], "ports": [{"protocol": "ICMP", "type": 8}]}""";

    private const string AllowBlock = """{"to": [{"ipBlock": {"cidr": "192.0.2.0/24", "except": ["192.0.2.7/32"]}}]}""";

    [Fact]
    public void The_documented_flows_are_planned()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md")).SkipWhile(line => line != "```traffic-policy-flows")
            .Skip(1).TakeWhile(line => line != "```").Where(line => !line.StartsWith('#')).Select(Flow.Parse).ToHashSet();

        Assert.Equal(7, documented.Count);
        Assert.Empty(documented.Except(FlowsOf([DenyPings, AllowBlock], [IpAddress.Parse("172.30.0.2")]).Select(flow => flow with { Cookie = 0 })));
    }

    [Fact]
    public void A_node_address_costs_one_flow_however_many_rules_name_the_outside()
    {
        string[] rules = [DenyPings, .. Enumerable.Range(1, 20).Select(port => $$"""{"to": [{"outside": {} }], "ports": [{"port": {{port}} }]}""")];
        var nodes = Enumerable.Range(1, 500).Select(node => IpAddress.Parse($"2001:db8::{node}:1"));

        Assert.Equal(FlowsOf(rules, []).Length + 500, FlowsOf(rules, [.. nodes]).Length);
    }

    [Theory]
    [InlineData("outside", "Allow")]
    [InlineData("ipBlock", "Allow")]
    [InlineData("ipBlock", "Deny")]
    public void An_exception_costs_one_flow(string peer, string action)
    {
        Assert.Equal(FlowsOf([RuleWith(1)], []).Length + 1999, FlowsOf([RuleWith(2000)], []).Length);

        string RuleWith(int exceptions) => $$"""{"action": "{{action}}", "to": [{"{{peer}}": {"cidr": "::/0", "except": [{{Hosts(exceptions)}}]} }]}""";

        static string Hosts(int count) => string.Join(',', Enumerable.Range(1, count).Select(host => $"\"2001:db8:{host}::1/128\""));
    }

    [Fact]
    public void A_block_with_an_exception_costs_two_flows()
    {
        Assert.Equal(FlowsOf([RuleWith(1)], []).Length + 2 * 499, FlowsOf([RuleWith(500)], []).Length);

        static string RuleWith(int blocks) => $$"""{"to": [{{string.Join(',', Enumerable.Range(1, blocks).Select(Block))}}]}""";

        static string Block(int number) => $$"""{"ipBlock": {"cidr": "2001:db8:{{number}}::/48", "except": ["2001:db8:{{number}}::1/128"]} }""";
    }

    [Fact]
    public void Blocks_for_which_no_bit_is_left_match_what_remains_of_them()
    {
        var sets = Enumerable.Range(0, 3).ToDictionary(i => $"s{i}", i => new IpBlock(Cidr.Parse("10.0.0.0/30"), [Cidr.Parse($"10.0.0.{i}/32")]).Listed);

        var marks = new ExceptionMarks(sets, OxmField.Registers[14][4, 5]);

        Assert.Equal([(PolicyPeer.Parse("10.0.0.0/30"), OxmField.Registers[14][5, 5])], marks.PeersOf("s1"));
        Assert.Equal([(PolicyPeer.Parse("10.0.0.0/31"), null), (PolicyPeer.Parse("10.0.0.3/32"), null)], marks.PeersOf("s2"));
        Assert.Equal(["10.0.0.0/32", "10.0.0.1/32"], marks.Lookup().Select(exception => $"{exception.Block}"));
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
