using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords.Agent;

/// <summary>Names the rule for a connection at one of this node's pods, by the evaluation that <c>explain drop</c> uses. One thread at a time.</summary>
internal sealed class FlowVerdicts
{
    private static readonly TrafficDecision s_unexplained = new(TrafficVerdict.Denied, "dropped by a policy; fabric why names it");

    // The evaluator caches the peer sets that it has indexed.
    private PolicyEvaluator _evaluator = new(PolicyState.Empty);
    private ServiceEvaluator _services = new(new PolicyEvaluator(PolicyState.Empty), []);
    private AuditedPolicies _audited = AuditedPolicies.None;

    public void Follow(NodeState state, AuditedPolicies audited)
    {
        if (!ReferenceEquals(_evaluator.State, state.Policies))
            _evaluator = new PolicyEvaluator(state.Policies);
        (_services, _audited) = (new ServiceEvaluator(_evaluator, state.Bridge.Configured), audited);
    }

    /// <returns>Null if no policy selects the pod in this direction.</returns>
    public TrafficDecision? Of(TrafficEnd pod, NetworkName? network, PolicyDirection direction, ConnectionTuple connection)
    {
        if (pod is not { Namespace: { } ns, Pod: { } name } || connection.Source.Bits == 0 || connection.Target.Bits == 0)
            return null;
        var key = PodPolicies.KeyOf(ns, name, network);
        var enforced = _evaluator.State.Pods.GetValueOrDefault(key) is { } policies ? _services.Evaluate(policies, direction, connection) : null;
        if (enforced is { IsAllowed: false })
            return Describe(TrafficVerdict.Denied, enforced);
        var audited = _audited.Pods.GetValueOrDefault(key) is { } staged ? _services.Evaluate(staged, direction, connection) : null;
        return audited is { IsAllowed: false } ? Describe(TrafficVerdict.Audit, audited)
            : (audited ?? enforced) is { Outcome: PolicyOutcome.Accepted } accepted ? Describe(TrafficVerdict.Allowed, accepted) : null;
    }

    /// <summary>The decision for a dropped packet. The policies may have changed since, or its address may have been aggregated with others.</summary>
    public TrafficDecision OfDropped(TrafficEnd pod, NetworkName? network, PolicyDirection direction, ConnectionTuple connection) =>
        Of(pod, network, direction, connection) is { Verdict: TrafficVerdict.Denied } ruling ? ruling : s_unexplained;

    private static TrafficDecision Describe(TrafficVerdict verdict, PolicyVerdict ruling) =>
        new(verdict, ruling.Reason, ruling.Rule?.Policy.ToString() ?? (ruling.Isolating.IsEmpty ? null : string.Join(", ", ruling.Isolating)),
            ruling.Rule?.Part);
}
