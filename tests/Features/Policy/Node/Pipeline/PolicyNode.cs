using System.Collections.Immutable;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>The policies of a lab's node 1, which select its pod 1A.</summary>
internal sealed class PolicyNode(PipelineLab lab, FlowPlan? plan = null)
{
    private readonly ProgrammedFlows _programmed = new();

    public FlowPlan Plan { get; } = plan ?? AgentTestOptions.NewFlowPlan(("log-drops", "annotated"));

    public NodeState State { get; private set; } = NodeState.Initial;

    public async Task<PolicyCounts> CountAsync()
    {
        var counters = PolicyCounters.Of(State);
        await using var connection = await lab.Node1.ConnectAsync();
        var flows = new List<FlowStatistics>();
        foreach (var table in counters.Tables(onlyDrops: false))
            flows.AddRange(await connection.DumpStatisticsAsync(new FlowFilter { Table = table }));
        return counters.Read(flows);
    }

    public static PolicyRule Rule(uint id, string from, ushort port) =>
        PolicyStates.Rule(id, PolicyDirection.Ingress, [from], new PortRange(PortRange.Tcp, port));

    public static PoliciesChanged Isolated(params ImmutableArray<PolicyRule> rules) => new("a policy", rules, [], [], [],
        [new PodPolicies("default", "1A", null, false, true, false, [.. rules.Select(r => new AppliedRule(r.Id))])
        {
            IngressPolicies = [new PolicyRef("NetworkPolicy", "default", "db")],
        }], []);

    public static PoliciesChanged Members(string set, PipelinePod pod, PortRange? port = null) => new("a pod", [], [],
        [new PeerSetChanged(set, [.. pod.Endpoint.Addresses.Select(a => new PolicyPeer(new Cidr(a, a.Width), port))], [])], [], [], []);

    /// <summary>Brings node 1 to a state with these changes, as the agent does.</summary>
    public async Task ApplyAsync(params PoliciesChanged[] changes)
    {
        if (State.Bridge.Configured is null)
        {
            State = PolicyStates.Of(PolicyStates.BridgeOf(lab.Node1.Parameters, Cidr.Parse("10.96.0.0/12"), Cidr.Parse("fd00:10:96::/112")))
                .WithPod("1A", 11, lab.Pod1A.Endpoint.Addresses);
        }
        State = changes.Aggregate(State, (state, change) => state.With(change));
        var change = _programmed.Diff(
            Plan.Compute(State).Where(owned => owned.Key.Kind == PolicyOwner.Kind).ToImmutableSortedDictionary(o => o.Key, o => o.Value));
        var (removed, added) = _programmed.ToFlowMods(change);
        await lab.Node1.ChangeAsync(removed, added);
        _programmed.Confirm(change);
    }
}
