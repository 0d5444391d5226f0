using Fabric.DomainNames;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Tests;

/// <summary>The rule <c>lb.test:443</c>, whose name has a LoadBalancer IP with the target port 8443.</summary>
[Trait("Feature", "domain-names")]
public sealed class LoadBalancerNameTests
{
    private static readonly IpAddress s_client = IpAddress.Parse("10.244.1.5");
    private static readonly PolicyPeer s_service = PolicyPeer.Parse("192.0.2.1/32 tcp/443"), s_endpoint = PolicyPeer.Parse("10.244.2.2/32 tcp/8443");

    private static readonly PolicyRule s_name = new(1, new("NetworkPolicy", "shop", "web"), "egress-domains", PolicyDirection.Egress,
        PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null, [], [PortRange.Parse("tcp/443")]) { Domain = "lb.test" };

    [Theory]
    [InlineData(PolicyAction.Deny, "198.51.100.0/24", true)]
    [InlineData(PolicyAction.Deny, "192.0.2.0/24", false)]
    [InlineData(PolicyAction.Deny, "10.244.2.0/24", false)]
    [InlineData(PolicyAction.Pass, "0.0.0.0/0", true)]
    public void A_cluster_rule_has_the_same_effect_before_and_after_the_translation(PolicyAction action, string block, bool isAllowed)
    {
        var state = State(s_name, action, block, s_endpoint);
        Assert.Equal((isAllowed, isAllowed), (Allows(state, s_service), Allows(state, s_endpoint)));
    }

    [Fact]
    public void A_denied_address_has_no_flows_for_its_endpoints()
    {
        var state = State(s_name, PolicyAction.Deny, "192.0.2.0/24", s_endpoint);
        Assert.Empty(Flows(LoadBalancerIndex.Empty.Update(state), state));
        var verdict = new PolicyEvaluator(state) { NamesOf = _ => ["lb.test"] }
            .Evaluate(state.Pods["shop/web"], PolicyDirection.Egress, ServiceEvaluator.ConnectionTo(s_client, s_endpoint));
        Assert.Equal("denied by ClusterNetworkPolicy top, egress[0]", verdict.Reason);
    }

    [Fact]
    public void A_rule_for_the_endpoints_does_not_overrule_the_denial_of_the_address() =>
        Assert.False(Allows(State(s_name with { Domain = null, Peers = null, Ports = null }, PolicyAction.Deny, "192.0.2.0/24", s_endpoint), s_service));

    [Fact]
    public void A_former_endpoint_keeps_only_its_established_connections()
    {
        var before = State(s_name, PolicyAction.Pass, "0.0.0.0/0", s_endpoint);
        var after = State(s_name, PolicyAction.Pass, "0.0.0.0/0", PolicyPeer.Parse("10.244.2.3/32 tcp/8443"));

        var flows = Flows(LoadBalancerIndex.Empty.Update(before).Update(after), after).Where(flow => flow.Contains("=10.244.2.2,", StringComparison.Ordinal));

        Assert.Collection(flows, peer => Assert.Matches("ct_state=-new.*1,2/3", peer), port => Assert.Matches("ct_tp_dst=8443.*1,3/3", port));
    }

    private static PolicyState State(PolicyRule own, PolicyAction action, string block, PolicyPeer endpoint) => PolicyState.Empty.Apply(1, new PoliciesChanged(
        "a test",
        [own, new(2, new("ClusterNetworkPolicy", null, "top"), "egress[0]", PolicyDirection.Egress, PolicyTier.Admin, 1, action, null, [block], null)], [],
        [new(block, [PolicyPeer.Parse(block)], []), new(ServiceSets.LoadBalancers, [s_service], []), new(ServiceSets.EndpointsOf(s_service), [endpoint], [])],
        [], [new("shop", "web", null, false, false, true, [new(1), new(2)])], []));

    private static bool Allows(PolicyState state, PolicyPeer target) =>
        new ServiceEvaluator(new PolicyEvaluator(state) { NamesOf = c => s_service.Block.Contains(c.Target) ? ["lb.test"] : [] }, bridge: null)
            .Evaluate(state.Pods["shop/web"], PolicyDirection.Egress, ServiceEvaluator.ConnectionTo(s_client, target)).IsAllowed;

    private static IEnumerable<string> Flows(LoadBalancerIndex balancers, PolicyState state) =>
        new AddressFlows([s_client], (_, status) => status == DnsAnswerStatus.Valid ? [new(s_name, 90, 1, new ConjunctionAction(1, 2, 3))] : [])
            .ForEndpoints(balancers, new PolicyEvaluator(state), "shop/web").Select(flow => $"{flow}");
}
