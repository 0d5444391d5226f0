using Fabric.DomainNames;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords.Agent;

/// <summary>Finds the policy rule that allowed or denied a local pod's connection, as <c>explain drop</c> does. Not thread-safe.</summary>
internal sealed class FlowVerdicts
{
    private static readonly TrafficDecision s_unexplained = new(TrafficVerdict.Denied, "dropped by a policy; 'fabric why' shows which one");

    // The evaluator caches the peer sets that it has indexed.
    private PolicyEvaluator _evaluator = new(PolicyState.Empty);
    private AuditedPolicies _audited = AuditedPolicies.None;
    private DnsIndex _dns = new(DnsState.Empty, NodeState.Initial);
    private PodSandboxes _sandboxes = new(NodeState.Initial);
    private object? _ports;

    public void Update(NodeState state, AuditedPolicies audited, DnsState dns)
    {
        if (!ReferenceEquals(state.Ports, _ports))
            _sandboxes = new PodSandboxes(state);
        if (!ReferenceEquals(dns, _dns.State) || !ReferenceEquals(state.Ports, _ports))
            (_dns, _ports) = (new DnsIndex(dns, state), state.Ports);
        var cluster = _evaluator.Cluster.Update(state);
        if (!ReferenceEquals(_evaluator.State, state.Policies))
            _evaluator = new PolicyEvaluator(state.Policies);
        (_evaluator.Cluster, _audited) = (cluster, audited);
    }

    /// <summary>Adds the target's domain names from the source pod's DNS answers. A name that the pod's rules allow comes first.</summary>
    public TrafficFlow WithDomain(TrafficFlow flow)
    {
        if (_dns.State.Pods.IsEmpty)
            return flow;
        var (pod, connection) = (flow.Source, new ConnectionTuple(flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port));
        var answers = TrustedAnswers(pod, flow.RequestedAddress).ToArray();
        if (answers.Length == 0)
            return flow;
        var first = answers is [var only] ? only : answers.FirstOrDefault(a => Allows(pod, connection, a)) ?? answers[0];
        return flow.WithDomainNames(first, answers.Where(a => a != first && a.Status == answers[0].Status));
    }

    /// <summary>The decision for a connection that passed. A connection can outlive its DNS answer, so expired answers count too.</summary>
    /// <returns>Null if no policy selects the pod in this direction.</returns>
    public TrafficDecision? DecideAllowed(TrafficEnd pod, NetworkName? network, PolicyDirection direction, ConnectionTuple connection) =>
        Evaluate(pod, network, direction, connection, c => TrustedAnswers(pod, c.Target).SelectMany(answer => answer.Names));

    /// <summary>The decision for a dropped packet. The policies may have changed since, or its address may have been aggregated with others.</summary>
    public TrafficDecision DecideDropped(TrafficEnd pod, NetworkName? network, PolicyDirection direction, ConnectionTuple connection)
    {
        if (Evaluate(pod, network, direction, connection, null) is not { Verdict: TrafficVerdict.Denied } denial)
            return s_unexplained;

        var answers = network is null && direction == PolicyDirection.Egress ? _dns.Find(pod, connection.Target) : [];
        return answers.FirstOrDefault(answer => Allows(pod, connection, answer)) switch
        {
            { Status: DnsAnswerStatus.Expired } answer => denial with { Reason = $"the DNS answer for {answer.Name} had expired" },
            { Status: DnsAnswerStatus.Untrusted } answer => denial with { Reason = $"{answer.Name} was resolved by the untrusted resolver {answer.Resolver}" },
            { } answer => denial with { Reason = $"the pod had no valid DNS answer for {answer.Name} yet" },
            null => denial,
        };
    }

    private IEnumerable<DnsAnswer> TrustedAnswers(TrafficEnd pod, IpAddress address) =>
        _dns.State.Pods.IsEmpty ? [] : _dns.Find(pod, address).Where(answer => answer.Key.IsTrusted);

    private bool Allows(TrafficEnd pod, ConnectionTuple connection, DnsAnswer answer) =>
        Evaluate(pod, null, PolicyDirection.Egress, connection, c => c.Target == answer.Address ? answer.Names : []) is { Verdict: TrafficVerdict.Allowed };

    private TrafficDecision? Evaluate(
        TrafficEnd pod, NetworkName? network, PolicyDirection direction, ConnectionTuple connection, Func<ConnectionTuple, IEnumerable<string>>? namesOf)
    {
        _evaluator.NamesOf = namesOf;
        if (pod is not { Namespace: { } ns, Pod: { } name } || connection.Source.Bits == 0 || connection.Target.Bits == 0)
            return null;
        var policies = _evaluator.State.PoliciesOf(_sandboxes.At(ns, name, network, pod.Address), network);
        var enforced = policies is null ? null : _evaluator.Evaluate(policies, direction, connection);
        if (enforced is { IsAllowed: false })
            return Describe(TrafficVerdict.Denied, enforced);
        var audited = _audited.Pods.GetValueOrDefault(PodPolicies.KeyOf(ns, name, network)) is { } staged
            ? _evaluator.Evaluate(staged, direction, connection) : null;
        return audited is { IsAllowed: false } ? Describe(TrafficVerdict.Audit, audited)
            : (audited ?? enforced) is { Outcome: PolicyOutcome.Accepted } accepted ? Describe(TrafficVerdict.Allowed, accepted) : null;
    }

    private static TrafficDecision Describe(TrafficVerdict verdict, PolicyVerdict result) =>
        new(verdict, result.Reason, result.Rule?.Policy.ToString() ?? (result.IsolatingPolicies.IsEmpty ? null : string.Join(", ", result.IsolatingPolicies)),
            result.Rule?.Part);
}
