using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Finds the policy change that caused a verdict.</summary>
internal sealed class PolicyCauses(NodeHistory history)
{
    /// <summary>How many changes to search back, because each loads a state from the journal.</summary>
    private const int MaxChecks = 20;

    /// <summary>
    /// For a blocked connection, the change that started blocking it. For an allowed one, the latest change at or before <paramref name="state"/> that
    /// affects the pod's policies, one of their rules, or the peer's membership in a set. If the change is not found, the chain is empty and says why.
    /// </summary>
    public async Task<CauseChain> FindAsync(PolicyVerdict verdict, NodeState state, CancellationToken cancellationToken)
    {
        var rules = verdict.Pod.Rules.Select(r => r.Rule).ToHashSet();
        var sets = rules.SelectMany(id => state.Policies.Rules.GetValueOrDefault(id)?.UsedSets ?? []).ToHashSet(StringComparer.Ordinal);
        if (verdict.Service is { } service)
            sets.Add(ServiceSets.NameOf(service));
        var peer = verdict.Direction == PolicyDirection.Ingress ? verdict.Connection.Source : verdict.Connection.Target;
        var checks = 0;
        foreach (var stream in await history.ListStreamsAsync(ObservedPolicies.Prefix, cancellationToken))
        {
            await foreach (var e in history.ReadBackwardAsync(stream, state.Ordering, cancellationToken))
            {
                if (e.Event is not PoliciesChanged change || !IsRelevant(change))
                    continue;
                var earlier = verdict.IsAllowed ? null : await EvaluateBeforeAsync(e, verdict, cancellationToken);
                if (earlier is null || !HaveSameReason(earlier, verdict))
                {
                    var narrowed = change.Narrow(cause => Explains(cause, earlier, verdict, peer)) ?? change.Narrow(verdict.Pod.Key);
                    return await new CauseFinder(history).ExplainEventAsync(e with { Event = narrowed }, cancellationToken);
                }
                if (++checks == MaxChecks)
                {
                    return CauseChain.Empty with
                    {
                        Missing = $"the connection was already denied before the last {MaxChecks} related policy changes; "
                            + "to find the cause, run fabric why with an earlier --since",
                    };
                }
            }
        }
        return CauseChain.Empty with { Missing = "the journal no longer has the policy change that caused this" };

        bool IsRelevant(PoliciesChanged change) => change.Pods.Any(p => p.Key == verdict.Pod.Key)
            || verdict.Outcome == PolicyOutcome.Closed && change.DeletedPods is not null
            || change.Rules.Any(r => rules.Contains(r.Id))
            || change.Sets.Any(s => sets.Contains(s.Set) && s.Added.Concat(s.Removed).Any(p => p.Block.Contains(peer)));
    }

    /// <summary>Whether one of a batch's objects has a part in the verdict's change.</summary>
    private static bool Explains(PolicyChangeCause cause, PolicyVerdict? earlier, PolicyVerdict verdict, IpAddress peer)
    {
        PolicyRule[] deciding = [.. new[] { earlier?.Rule, verdict.Rule }.OfType<PolicyRule>()];
        var isAboutPod = cause.Pods.Contains(verdict.Pod.Key);
        if (cause.Policy is { } policy)
        {
            var hasIsolated = verdict.Outcome == PolicyOutcome.NoRule && (earlier?.IsolatingPolicies ?? []).IsEmpty && earlier?.Rule is null;
            return deciding.Any(rule => rule.Policy == policy && (isAboutPod || cause.Rules.Contains(rule.Id)))
                || hasIsolated && isAboutPod && verdict.IsolatingPolicies.Contains(policy);
        }
        return isAboutPod || cause.Sets.Any(set => set.Added.Concat(set.Removed).Any(member => member.Block.Contains(peer))
            && (ServiceSets.IsServiceSet(set.Set) || deciding.Any(rule => rule.UsedSets.Contains(set.Set))));
    }

    /// <summary>Whether the connection was blocked for the same reason before an event, in which case the event changed something unrelated.</summary>
    private static bool HaveSameReason(PolicyVerdict earlier, PolicyVerdict verdict) => earlier.Outcome == verdict.Outcome && verdict.Outcome switch
    {
        PolicyOutcome.Denied => $"{earlier.Rule}" == $"{verdict.Rule}",
        PolicyOutcome.NoRule => verdict.IsolatingPolicies.IsEmpty || verdict.IsolatingPolicies.Any(earlier.IsolatingPolicies.Contains),
        _ => true,
    };

    /// <returns>Null if no policy selected the pod before the event, or the journal does not reach back that far.</returns>
    private async Task<PolicyVerdict?> EvaluateBeforeAsync(RecordedEvent e, PolicyVerdict verdict, CancellationToken cancellationToken)
    {
        NodeState before;
        try
        {
            before = (await history.StateAtAsync(new Moment(e.Ordering - 1, e.Envelope.Hlc.Time, null), cancellationToken)).State;
        }
        catch (HistoryException)
        {
            return null;
        }
        var address = verdict.Direction == PolicyDirection.Egress ? verdict.Connection.Source : verdict.Connection.Target;
        var sandbox = new PodSandboxes(before).At(verdict.Pod.Namespace, verdict.Pod.Name, verdict.Pod.Network, address);
        return before.Policies.PoliciesOf(sandbox, verdict.Pod.Network) is { } pod
            ? TracedVerdicts.Evaluate(new PolicyEvaluator(before.Policies), before, pod, verdict.Direction, verdict.Service ?? verdict.Connection)
            : null;
    }
}
