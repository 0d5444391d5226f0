using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Network policies in <c>fabric why</c> and <c>fabric diff</c>. All their flows derive from one stream.</summary>
internal sealed partial class PolicyHistory : IFlowOwner, IDiffSource
{
    public FlowKind Kind => PolicyFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [PoliciesChanged.Stream(node)];

    public string? Describe(PersistenceId owner) => owner.Kind == PoliciesChanged.StreamKind ? "policies" : null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([ClusterObserver.Id(owner)]);

    public async Task<IEnumerable<PersistenceId>> UnrecordedOwnersAsync(NodeHistory history, CancellationToken cancellationToken) =>
        (await history.ListStreamsAsync(ObservedPolicies.Prefix, cancellationToken)).Select(s => PersistenceId.Parse(s.Key));

    /// <remarks>A flow's conjunctions have the numbers of its rules. A peer's flow may also be due to a new member of a set.</remarks>
    public IEvent NarrowToFlow(IEvent e, string flow)
    {
        var rules = Conjunction().Matches(flow).Select(match => uint.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)).ToHashSet();
        var values = flow.Split(['=', ',', ' ']).ToHashSet(StringComparer.Ordinal);
        return (e as PoliciesChanged)?.Narrow(cause => cause.Rules.Any(rules.Contains)
            || cause.Sets.Any(set => set.Added.Any(peer => values.Contains($"{peer.Block}") || values.Contains($"{peer.Block.Network}")))) ?? e;
    }

    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var stream = ClusterObserver.Id(PoliciesChanged.Stream(node));
        foreach (var r in state.Policies.Rules.Values)
        {
            yield return new StateItem("rule", $"{r.Id}", r.ToString(),
                [
                    ("action", EnumNames.Of(r.Action)), ("peers", PolicyFormatter.Peers(r.Peers, r.Domain)),
                    ("ports", PolicyFormatter.Ports(r.Ports, r.HasNamedPorts, [])), ("order", $"{r.Order}"),
                ], new CauseSelector(stream, $"{r.Id}"));
        }
        foreach (var p in state.Policies.Pods.Values)
        {
            yield return new StateItem("policies of pod", p.Key, p.Key,
                [
                    ("ingress", IsolationOf(p, p.IsIngressIsolated)), ("egress", IsolationOf(p, p.IsEgressIsolated)),
                    ("rules", string.Join("; ", p.Rules.Select(r => state.Policies.Rules.GetValueOrDefault(r.Rule)?.ToString()).Distinct())),
                ], new CauseSelector(stream, p.Key), new PodRef(p.Namespace, p.Name, ""));
        }
        foreach (var (name, members) in state.Policies.Sets)
            yield return new StateItem("peers", name, name, [("addresses", string.Join(',', members))], new CauseSelector(stream, name));
    }

    public IEnumerable<(string Label, int Count)> Counts(NodeState state) =>
    [
        ("policies' rules", state.Policies.Rules.Count), ("pods that policies select", state.Policies.Pods.Count),
        ("closed pods", state.Policies.Pods.Values.Count(p => p.AwaitsPolicies)),
    ];

    /// <param name="subject">A rule's number, a pod, or a set of peers.</param>
    public bool? IsAbout(IEvent e, string subject) => e is not PoliciesChanged change ? null
        : change.Rules.Select(r => r.Id).Concat(change.RemovedRules).Any(id => $"{id}" == subject)
            || change.Pods.Select(p => p.Key).Concat(change.RemovedPods).Contains(subject)
            || change.Sets.Select(s => s.Set).Concat(change.RemovedSets).Contains(subject);

    /// <summary>The output calls a pod "closed" while it is blocked because its policies are not known yet.</summary>
    private static string IsolationOf(PodPolicies pod, bool isIsolated) => pod.AwaitsPolicies ? "closed" : isIsolated ? "isolated" : "open";

    [GeneratedRegex(@"(?:conj_id=|conjunction\()([0-9]{1,10})")]
    private static partial Regex Conjunction();
}
