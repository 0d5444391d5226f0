using Fabric.CommandLine;
using Fabric.DomainNames;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Policies;

/// <summary>The pod web was deleted by force, and its sandbox still runs.</summary>
[Trait("Feature", "policies")]
public sealed class DeletedPodTests
{
    private static readonly NodeName s_node = new("node-1");
    private static readonly DateTimeOffset s_earlier = DateTimeOffset.UnixEpoch.AddYears(56), s_later = s_earlier.AddHours(1);
    private static readonly TeamScope s_team = new("default", s_later, TimeSpan.FromDays(1));
    private static readonly PolicyRule s_rule = PolicyStates.Rule(1, PolicyDirection.Egress, []) with { Domain = "api.test", DomainLabel = 1 };

    private static readonly NodeState s_selected = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)).With(new PoliciesChanged("a policy",
        [s_rule], [], [], [], [new PodPolicies("default", "web", null, false, false, true, [new AppliedRule(1)]) { EgressPolicies = [s_rule.Policy] }], []));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_agent_without_the_API_server_knows_that_a_pod_is_older_than_a_new_namespace(bool isOfLastRelease)
    {
        var started = new NodeEvent.AgentStarted(s_node, "uid", 2, "1", "boot", false) { DatesPodsSince = isOfLastRelease ? s_earlier : s_later };
        var state = WithWeb(s_selected, "old", "10.244.1.20", isOfLastRelease ? null : s_earlier) with { Agent = started };
        var pods = new PodDirectory(s_node, knownPods: null, new FakeTimeProvider());
        pods.Update(state);

        Assert.Equal(s_earlier, Assert.Single(pods.Read()).Value.Created);
        Assert.Equal(s_earlier, Assert.Single(PoliciesOf(state).Pods).Created);
    }

    [Fact]
    public void A_team_sees_no_pod_or_policy_of_an_earlier_namespace()
    {
        var fault = new PolicyFaultEntry(s_rule.Policy, "spec", "secret", "invalid", s_earlier);
        foreach (var state in new[] { WithWeb(s_selected, "old", "10.244.1.20", s_earlier), s_selected })
        {
            var node = PoliciesOf(state) with { Faults = [fault, fault with { Created = null }], Audited = [s_rule.Policy] };

            var (seen, all) = (TeamPolicies.Filter(node, s_team), TeamPolicies.Filter(node, s_team with { Since = DateTimeOffset.MinValue }));

            Assert.Equal((0, 0, 0, 0), (seen.Pods.Length, seen.Rules.Length, seen.Faults.Length, seen.Audited.Length));
            Assert.Equal((1, 1, 2, 1), (all.Pods.Length, all.Rules.Length, all.Faults.Length, all.Audited.Length));
        }
        Assert.Single(TeamPolicies.Filter(PoliciesOf(WithSuccessor("10.244.1.20", "10.244.1.21")), s_team).Rules);
    }

    [Fact]
    public void A_team_sees_no_DNS_answer_of_an_earlier_namespace()
    {
        var state = WithSuccessor("10.244.1.20", "10.244.1.21");
        var answer = new DnsAnswer("api.test", [], IpAddress.Parse("198.51.100.7"), null, s_later, 60, s_later.AddMinutes(1), DnsAnswerStatus.Valid);
        var dns = state.Ports.Keys.Aggregate(DnsState.Empty, (known, port) => known.Apply(new PodAnswersChanged(port, "default/web", [answer], [], [])));

        var all = DomainsResult.Of(new TimestampedState(s_later, s_node, state), dns, null);

        Assert.Equal([(s_earlier, 0), (s_later, 1)], all.Answers.Select(entry => (entry.PodCreated!.Value, entry.Rules.Length)).Order());
        Assert.Equal(s_later, Assert.Single(DomainCommands.FilterForTeam(all, s_team).Answers).PodCreated);
    }

    [Theory]
    [InlineData("10.244.1.20", "10.244.1.21", "198.51.100.7")]
    [InlineData("fd00:10:244:1::14", "fd00:10:244:1::15", "2001:db8::7")]
    public void The_closed_sandbox_is_not_judged_by_its_successors_policies(string old, string successor, string target)
    {
        var (state, verdicts) = (WithSuccessor(old, successor), new FlowVerdicts());
        verdicts.Update(state, AuditedPolicies.None, DnsState.Empty);

        Assert.Equal(("pod default/web is closed, because its Pod was deleted", null), (DenialOf(old).Reason, DenialOf(old).Policy));
        Assert.Equal($"{s_rule.Policy}", DenialOf(successor).Policy);
        var watched = Fabric.DomainNames.Agent.WatchedPod.ListAll(state, recordsAll: false);
        Assert.Equal([IpAddress.Parse(successor)], watched.SelectMany(pod => pod.Addresses));
        Assert.True(Assert.Single(PoliciesOf(state.WithoutPod("new")).Pods) is { Closed: true, Deleted: true, Rules: [] });

        TrafficDecision DenialOf(string source) => verdicts.DecideDropped(
            new TrafficEnd(IpAddress.Parse(source), TrafficEndKind.Pod, s_node) { Namespace = "default", Pod = "web" }, null, PolicyDirection.Egress,
            new Fabric.Messages.ConnectionTuple(IpAddress.Parse(source), IpAddress.Parse(target), PortRange.Tcp, 443));
    }

    private static PoliciesResult PoliciesOf(NodeState state) => PolicyResults.Policies(new TimestampedState(s_later, s_node, state), null, [], []);

    private static NodeState WithSuccessor(string old, string successor) => WithWeb(WithWeb(s_selected, "old", old, s_earlier), "new", successor, s_later)
        .With(new PoliciesChanged("a Pod was replaced", [], [], [], [], [], []) { DeletedPods = ["old"] });

    private static NodeState WithWeb(NodeState state, string uid, string address, DateTimeOffset? created)
    {
        var (attachment, port) = NodeState.Initial.WithPod(uid, 20 + state.Ports.Count, [IpAddress.Parse(address)]).Ports.Single();
        var request = port.Request! with { Pod = new PodRef("default", "web", uid), PodCreated = created };
        return state with { Ports = state.Ports.Add(attachment, port with { Request = request }) };
    }
}
