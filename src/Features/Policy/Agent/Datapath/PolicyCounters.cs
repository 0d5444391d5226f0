using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>The policy flows with meaningful counters: those that apply a rule's verdict, and those that drop traffic that no rule allows.</summary>
/// <remarks>
/// A rule that restricts peers or ports has one verdict flow. A rule that matches all packets of its pods has a flow for each pod address. If several rules
/// allow the same packet, it is counted for the rule that <see cref="PolicyEvaluator"/> reports.
/// </remarks>
public sealed class PolicyCounters
{
    private readonly Dictionary<FlowKey, uint> _rules;
    private readonly Dictionary<FlowKey, PodDirection> _pods = [];
    private readonly HashSet<uint> _denyRules;

    private PolicyCounters(NodeState state)
    {
        var orders = RuleOrders.Of(state.Policies.Rules.Values);
        var positions = state.Policies.Rules.Values.ToDictionary(r => r.Id, r => (Rule: r, Position: RulePosition.Of(r, orders)));
        var parts = positions.Values.SelectMany(r => PolicyFlows.ForRule(r.Rule, r.Position).Take(1)).ToList();
        var isUserspace = state.Bridge.Configured is { } configured && !DatapathTypes.IsKernel(configured.DatapathType);
        foreach (var (pod, network, address) in SelectedPodAddresses(state))
        {
            parts.AddRange(PolicyFlows.ForPod(pod, network, address, id => positions.TryGetValue(id, out var entry) ? entry : null, isUserspace));
            foreach (var (direction, flow) in PolicyFlows.DefaultDropFlows(pod, network, address))
                _pods[flow] = new PodDirection(pod.Key, direction);
        }
        _rules = parts.Where(p => p.Rule != 0 && p.Actions is not [ConjunctionAction]).GroupBy(p => p.Key)
            .ToDictionary(g => g.Key, g => g.OrderBy(p => p.Precedence).ThenBy(p => p.Rule).First().Rule);
        _denyRules = [.. state.Policies.Rules.Values.Where(r => r.Action == PolicyAction.Deny).Select(r => r.Id)];
    }

    public static PolicyCounters Of(NodeState state) => new(state);

    /// <summary>The tables that have such flows.</summary>
    /// <param name="onlyDrops">Only the tables in which policies drop packets. They are small, unless a ClusterNetworkPolicy has a Deny rule.</param>
    public IEnumerable<byte> Tables(bool onlyDrops) =>
        _pods.Keys.Concat(_rules.Where(r => !onlyDrops || _denyRules.Contains(r.Value)).Select(r => r.Key)).Select(f => f.Table).Distinct().Order();

    public PolicyCounts Read(IEnumerable<FlowStatistics> flows)
    {
        var rules = new Dictionary<uint, PacketCount>();
        var pods = new Dictionary<PodDirection, PacketCount>();
        foreach (var flow in flows)
        {
            var count = new PacketCount((long)flow.Packets, (long)flow.Bytes);
            if (_rules.TryGetValue(flow.Flow.Key, out var rule))
                rules[rule] = rules.GetValueOrDefault(rule) + count;
            else if (_pods.TryGetValue(flow.Flow.Key, out var pod))
                pods[pod] = pods.GetValueOrDefault(pod) + count;
        }
        return new PolicyCounts(rules, pods);
    }

    /// <summary>The addresses of the pods that policies select, each with its network.</summary>
    private static IEnumerable<(PodPolicies Pod, Vni Network, IpAddress Address)> SelectedPodAddresses(NodeState state) =>
        from port in state.Ports.Values
        where port.IsDesired && port.Request?.Pod is not null
        let pod = port.Request!.Pod!
        let network = port.Request!.Virtual?.Network
        let vni = network is { } other ? state.Networks.GetValueOrDefault(other)?.Vni : state.Bridge.Configured?.Vni
        let policies = state.Policies.PoliciesOf(pod, network)
        where vni is not null && policies is not null
        from address in port.Addresses
        select (policies, vni.Value, address.Address);
}
