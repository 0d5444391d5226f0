using System.Collections.Immutable;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.TestSetup;

namespace Fabric.Node.Tests;

/// <summary>The plan of policies follows changes, and touches little for a small one.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyPlanTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void After_any_changes_the_plan_is_that_of_a_new_one(int seed)
    {
        var (random, state, grown) = (new RandomPolicies(seed), RandomPolicies.Start, AgentTestOptions.NewFlowPlan());
        for (var step = 0; step < 300; step++)
        {
            for (var changes = step % 3; changes >= 0; changes--)
                state = random.Change(state);
            Assert.Equal(Texts(AgentTestOptions.NewFlowPlan().Compute(state)), Texts(grown.Compute(state)));
        }
    }

    [Fact]
    public void One_more_address_changes_the_flows_of_its_block_alone()
    {
        var state = Selected(Enumerable.Range(0, 2000));
        var (plan, programmed) = (AgentTestOptions.NewFlowPlan(), new ProgrammedFlows());
        programmed.Reset(plan.Compute(state));
        var change = programmed.Diff(plan.Compute(state.With(Members([PeerAt(7777)], []))));
        Assert.Equal("rule/10.244.30.0/24", Assert.Single(change.Owners).ToString());
        Assert.Contains("ct_nw_src=10.244.30.97,", Assert.Single(change.Added).Text.Text, StringComparison.Ordinal);
        Assert.Empty(change.Removed);
    }

    [Fact]
    public void Many_members_that_go_at_once_leave_the_others()
    {
        var (plan, state) = (AgentTestOptions.NewFlowPlan(), Selected(Enumerable.Range(0, 2000)));
        _ = plan.Compute(state);
        var rest = state.With(Members([PeerAt(9999)], [.. Enumerable.Range(0, 1500).Select(PeerAt)]));
        Assert.Equal(Texts(AgentTestOptions.NewFlowPlan().Compute(rest)), Texts(plan.Compute(rest)));
        Assert.Equal(501, plan.Compute(rest).Values.SelectMany(f => f).Count(f => f.Text.Text.Contains("conjunction(1,2/3)", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_new_pod_brings_its_policies_in_the_same_change()
    {
        var state = Selected([1]).WithoutPod("db");
        var (plan, programmed) = (AgentTestOptions.NewFlowPlan(), new ProgrammedFlows());
        programmed.Reset(plan.Compute(state));
        var change = programmed.Diff(plan.Compute(state.WithPod("db", 20, [IpAddress.Parse("10.244.1.20")])));
        Assert.Equal(["port/db/eth0", "rule/10.244.1.0/24"], change.Owners.Select(o => o.ToString()));
        Assert.Contains(change.Added, f => f.Flow is { Table: (byte)PipelineTable.IngressDefault, Actions.Count: 0 });
    }

    [Fact]
    public void No_flow_has_more_conjunctions_than_a_priority_has_rules()
    {
        var rules = Enumerable.Range(1, 1000).Select(id => PolicyStates.Rule((uint)id, PolicyDirection.Ingress, ["s"])).ToImmutableArray();
        var state = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)).With(new PoliciesChanged("a", rules, [], [], [], [], []))
            .With(Members([PeerAt(1)], []));
        var flows = PolicyStates.PolicyFlowsOf(state).Where(f => f.Actions is [Ovs.OpenFlow.ConjunctionAction, ..]).ToArray();
        // One for the only peer, and one for the round.
        Assert.Equal([233, 233, 255, 255, 256, 256, 256, 256], flows.Select(f => f.Actions.Count).Order());
    }

    /// <summary>Each of these rules allows some packets that all others allow too.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(60)]
    public void Rules_that_allow_the_same_packets_share_the_flows_for_pods_and_peers(int count)
    {
        const int Pods = 40, Peers = 100;
        var rules = Enumerable.Range(1, count).Select(id => PolicyStates.Rule((uint)id, PolicyDirection.Ingress, ["s", $"own {id}"])).ToImmutableArray();
        var state = Enumerable.Range(0, Pods).Aggregate(PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)),
            (all, pod) => all.WithPod($"p{pod}", 100 + pod, [IpAddress.Parse("10.244.1.0").Plus((UInt128)(10 + pod))]));
        ImmutableArray<AppliedRule> applied = [.. rules.Select(r => new AppliedRule(r.Id))];
        state = state.With(new PoliciesChanged("a", rules, [],
            [
                new PeerSetChanged("s", [.. Enumerable.Range(0, Peers).Select(PeerAt)], []),
                .. rules.Select(r => new PeerSetChanged(r.Peers!.Value[1], [PeerAt(1000 + (int)r.Id)], [])),
            ],
            [], [.. Enumerable.Range(0, Pods).Select(p => new PodPolicies("default", $"p{p}", null, false, true, false, applied))], []));
        Assert.InRange(PolicyStates.PolicyFlowsOf(state).Length, 0, Pods * 3 + Peers + count * 3 + 50);
    }

    [Fact]
    public void What_holds_for_all_pods_is_there_only_while_a_policy_selects_one()
    {
        var state = RandomPolicies.Start.WithPod("db", 20, [IpAddress.Parse("10.244.1.20")]);
        Assert.Empty(PolicyStates.PolicyFlowsOf(state));
        var plan = AgentTestOptions.NewFlowPlan();
        _ = plan.Compute(state.With(new PoliciesChanged("a", [], [], [], [], [new PodPolicies("default", "db", null, true, false, false, [])], [])));
        Assert.Equal(Texts(AgentTestOptions.NewFlowPlan().Compute(state)), Texts(plan.Compute(state)));
    }

    [Fact]
    public void Logging_changes_only_what_drops_and_nothing_while_it_is_off()
    {
        var denying = PolicyStates.Rule(2, PolicyDirection.Ingress, ["s"]) with { Tier = PolicyTier.Admin, Action = PolicyAction.Deny };
        var silent = Selected([1]).With(new PoliciesChanged("a", [denying], [], [], [],
            [new PodPolicies("default", "db", null, false, true, true, [new AppliedRule(1), new AppliedRule(2)])], []));
        var logging = silent.With(new PoliciesChanged("b", [denying with { LogsDrops = true }], [], [], [],
            [silent.Policies.Pods.Values.Single() with { LogsDrops = true }], []));
        var (plan, off) = (AgentTestOptions.NewFlowPlan(("log-drops", "annotated")), Texts(AgentTestOptions.NewFlowPlan().Compute(silent)).ToHashSet());
        Assert.Equal(off, Texts(plan.Compute(logging)).ToHashSet());

        plan.HasMeters = true;
        Assert.Equal(off, Texts(plan.Compute(silent)).ToHashSet());
        var on = Texts(plan.Compute(logging)).ToHashSet();
        var changed = on.Except(off).Order(StringComparer.Ordinal).ToArray();
        Assert.Equal(3, changed.Length);
        Assert.Equal(off.Except(on).Order(StringComparer.Ordinal), changed.Select(t => t.Replace("actions=CONTROLLER:0", "actions=drop", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_trace_ends_at_the_flow_that_drops_and_not_at_the_lookups_for_its_copies()
    {
        var drop = Flow.Parse("table=100 actions=resubmit(,101),resubmit(,131),CONTROLLER:0");
        var tables = FlowTables.Of([Flow.Parse("actions=goto_table:100"), drop, Flow.Parse("table=131 actions=meter:163851")]);
        var traced = PacketTrace.Run(tables, Packet.From(Match.Any.Ip().InPort(11)), new TraceOptions());

        var trace = PolicyFeature.ForJournals().OfType<ITraceStep>().Single().AdjustTrace(traced);

        Assert.Equal(drop, trace.Steps[^1].Flow);
        Assert.Equal(drop, Assert.IsType<TraceVerdict.Dropped>(trace.Verdict).Flow);
    }

    private static NodeState Selected(IEnumerable<int> peers) => PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network))
        .WithPod("db", 20, [IpAddress.Parse("10.244.1.20")])
        .With(new PoliciesChanged("a", [PolicyStates.Rule(1, PolicyDirection.Ingress, ["s"])], [], [], [],
            [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(1)])], []))
        .With(Members([.. peers.Select(PeerAt)], []));

    private static PoliciesChanged Members(ImmutableArray<PolicyPeer> added, ImmutableArray<PolicyPeer> removed) =>
        new("members", [], [], [new PeerSetChanged("s", added, removed)], [], [], []);

    private static PolicyPeer PeerAt(int number) => new(new Cidr(IpAddress.Parse("10.244.0.0").Plus((UInt128)number), 32));

    private static IEnumerable<string> Texts(ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>> plan) =>
        plan.SelectMany(owned => owned.Value.Select(f => $"{owned.Key} {f.Text.Text}"));
}
