using Fabric.Actors;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;
using PolicyEvaluator = Fabric.Policy.PolicyEvaluator;
using WatchedPod = Fabric.DomainNames.Agent.WatchedPod;

namespace Fabric.Node.Tests.DomainNames;

/// <summary>The pod web may reach the name api.test, whose owner points it into the cluster.</summary>
[Trait("Feature", "domain-names")]
public sealed class InClusterNameTests
{
    private const string Name = "api.test", Outside = "198.51.100.7";

    private static readonly IpAddress s_client = IpAddress.Parse("10.244.1.20"), s_clientV6 = IpAddress.Parse("fd00:10:244:1::14");
    private static readonly DateTimeOffset s_now = DateTimeOffset.UnixEpoch;

    private static readonly NodeState s_state = WithPeer(PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network) with
    {
        NodeAddresses = [IpAddress.Parse("169.254.20.10")],
    }), 2, "203.0.113.2").WithPod("web", 20, [s_client, s_clientV6]).With(new PoliciesChanged("a policy",
        [PolicyStates.Rule(1, PolicyDirection.Egress, []) with { Domain = Name, DomainLabel = 1 }], [], [], [],
        [new PodPolicies("default", "web", null, false, false, true, [new AppliedRule(1)])], []));

    private readonly PodLearner _pod;

    public InClusterNameTests()
    {
        var watched = WatchedPod.ListAll(s_state, false).Single();
        _pod = new PodLearner(watched.Attachment, watched.Pod, new DnsOptions(false, [], false, TimeSpan.Zero, 100, 100, Retention.Default), (_, _, _) => { });
        var clauses = DomainClauses.FromFlows(PolicyFlowSource.DomainClausesOf(s_state.Policies), s_state.Policies);
        _pod.Update(watched, DomainClauses.ForPod(s_state.Ports[watched.Attachment].Request!.Pod!, s_state.Policies, clauses), s_now);
    }

    [Theory]
    [InlineData(Outside, true)]
    [InlineData("2001:db8::7", true)]
    // Pods, and a node's address among them.
    [InlineData("10.244.1.11", false)]
    [InlineData("fd00:10:244:2::5", false)]
    [InlineData("10.244.2.1", false)]
    // The pod's own node.
    [InlineData("172.30.0.1", false)]
    [InlineData("169.254.20.10", false)]
    // Another node's tunnel address and ExternalIP.
    [InlineData("172.30.0.2", false)]
    [InlineData("203.0.113.2", false)]
    public void Only_an_address_outside_the_cluster_gets_a_flow_and_is_allowed(string address, bool isAllowed)
    {
        var target = Resolve(address);

        Assert.Equal(isAllowed ? [(FlowModCommand.Add, target)] : [], ChangesFor(s_state));
        var evaluator = PolicyEvaluator.Of(s_state);
        evaluator.NamesOf = _ => [Name];
        var connection = new Messages.ConnectionTuple(target.IsV6 ? s_clientV6 : s_client, target, PortRange.Tcp, 443);
        Assert.Equal(isAllowed, evaluator.Evaluate(s_state.Policies.Pods["default/web"], PolicyDirection.Egress, connection).IsAllowed);
    }

    [Fact]
    public void An_address_has_no_flow_while_a_node_that_joined_later_has_it()
    {
        var target = Resolve(Outside);
        Assert.Equal([(FlowModCommand.Add, target)], ChangesFor(s_state));

        Assert.Equal([(FlowModCommand.DeleteStrict, target)], ChangesFor(WithPeer(s_state, 3, Outside)));
        Assert.Equal([(FlowModCommand.Add, target)], ChangesFor(s_state));
    }

    private static NodeState WithPeer(NodeState state, int number, string address)
    {
        var peer = new TunnelEvent.TunnelOpened(new NodeName($"node-{number}"), $"uid-{number}", [IpAddress.Parse($"172.30.0.{number}")],
            [Cidr.Parse($"10.244.{number}.0/24")], Addresses: [IpAddress.Parse(address)]);
        return state with { Tunnels = state.Tunnels.Add(peer.Peer, peer) };
    }

    private IpAddress Resolve(string address)
    {
        var target = IpAddress.Parse(address);
        _pod.Answers.Add(new DnsAnswer(Name, [], target, IpAddress.Parse("10.96.0.10"), s_now, 300, s_now.AddSeconds(300), DnsAnswerStatus.Valid));
        return target;
    }

    private (FlowModCommand Command, IpAddress Target)[] ChangesFor(NodeState state)
    {
        var changes = new List<FlowMod>();
        _pod.TakeChanges(InClusterAddresses.None.Update(state), changes);
        return [.. changes.Select(change => (change.Command, AddressFlows.ParseMatch(change.Flow.Match)!.Value.Target))];
    }
}
