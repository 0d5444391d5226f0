using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.History.Tests;

/// <summary>What the rules say of a connection, whatever the flows do.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyEvaluatorTests
{
    private static readonly PolicyState s_state = PolicyState.Empty.Apply(1, SamplePolicies.All);

    [Theory]
    [InlineData("10.244.1.11", "tcp/5432", PolicyOutcome.Accepted, "allowed by NetworkPolicy default/db, ingress[0]")]
    [InlineData("10.244.2.12", "tcp/9005", PolicyOutcome.Accepted, "allowed by NetworkPolicy default/db, ingress[1]")]
    [InlineData("10.244.1.11", "tcp/8080", PolicyOutcome.Accepted, "allowed by NetworkPolicy default/db, ingress[2]")]
    [InlineData("10.244.2.66", "tcp/5432", PolicyOutcome.Denied, "denied by ClusterNetworkPolicy lockdown, ingress[1]")]
    [InlineData("10.244.1.11", "udp/5432", PolicyOutcome.NoRule, "no rule of NetworkPolicy default/db allows it")]
    [InlineData("10.244.9.9", "tcp/5432", PolicyOutcome.NoRule, "no rule of NetworkPolicy default/db allows it")]
    public void An_isolated_pod_takes_what_a_rule_allows(string source, string service, PolicyOutcome outcome, string reason)
    {
        var ruling = Ingress("default/db", source, service);

        Assert.Equal((outcome, reason), (ruling.Outcome, ruling.Reason));
    }

    [Fact]
    public void Of_the_rules_that_nearly_allow_it_the_one_for_this_peer_is_first()
    {
        var otherPort = Ingress("default/db", "10.244.2.12", "tcp/5432");

        Assert.Equal(
            [
                "NetworkPolicy default/db, ingress[1] allows pods role=admin in every namespace, but only on tcp/22, tcp/9000-9010",
                "NetworkPolicy default/db, ingress[0] allows tcp/5432, but only pods app=web in namespace default",
            ], otherPort.NearMisses.Select(c => c.ToString()));
        Assert.StartsWith("add a separate rule for only tcp/5432 from ", otherPort.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_remedy_extends_no_existing_rule() => Assert.Equal(
        "add a separate rule for only tcp/5432 from 10.244.9.9 to a NetworkPolicy that selects only the workload of pod default/db; "
        + "select a pod by its labels, not by its address", Ingress("default/db", "10.244.9.9", "tcp/5432").Remedy);

    [Theory]
    [InlineData("10.244.2.13", "tcp/9100", PolicyOutcome.Accepted)]
    [InlineData("10.244.2.13", "tcp/9101", PolicyOutcome.NoRule)]
    [InlineData("198.51.100.1", "udp/53", PolicyOutcome.Accepted)]
    [InlineData("10.1.2.3", "udp/53", PolicyOutcome.NoRule)]
    public void Egress_is_judged_by_the_other_sides_address_and_port(string target, string service, PolicyOutcome outcome)
    {
        var port = PortRange.Parse(service);

        var ruling = new PolicyEvaluator(s_state).Evaluate(s_state.Pods["default/client"], PolicyDirection.Egress,
            new ConnectionTuple(IpAddress.Parse("10.244.1.20"), IpAddress.Parse(target), port.Protocol, port.First));

        Assert.Equal(outcome, ruling.Outcome);
    }

    [Fact]
    public void The_baseline_counts_only_where_nothing_isolates_the_pod()
    {
        Assert.Equal("denied by ClusterNetworkPolicy usual, ingress[0]", Ingress("default/cache", "198.51.100.1", "tcp/80").Reason);
        Assert.True(Ingress("default/cache", "10.244.9.9", "tcp/80").IsAllowed);
    }

    [Fact]
    public void A_pod_whose_policies_are_not_known_takes_nothing()
    {
        var ruling = Ingress("default/new", "10.244.1.11", "tcp/80");

        Assert.False(ruling.IsAllowed);
        Assert.StartsWith("pod default/new is closed, because the policies that select it are not known yet", ruling.Reason, StringComparison.Ordinal);
    }

    private static PolicyVerdict Ingress(string pod, string source, string service)
    {
        var port = PortRange.Parse(service);
        return new PolicyEvaluator(s_state).Evaluate(s_state.Pods[pod], PolicyDirection.Ingress,
            new ConnectionTuple(IpAddress.Parse(source), IpAddress.Parse("10.244.1.12"), port.Protocol, port.First));
    }
}
