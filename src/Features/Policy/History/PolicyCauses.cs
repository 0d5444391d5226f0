using Fabric.Entities;
using Fabric.History;

namespace Fabric.Policy;

/// <summary>Finds the change of policies that led to a ruling.</summary>
internal sealed class PolicyCauses(NodeHistory history)
{
    /// <summary>Each takes a state from the journal. A connection that was refused before so many changes has been so for long.</summary>
    private const int MostLooks = 20;

    /// <summary>
    /// The change since which the connection is refused, or the newest one, up to the state, of what allows it: the pod's own policies, a rule of them, or
    /// whether the other side is in a set.
    /// </summary>
    public async Task<CauseChain> OfAsync(PolicyRuling ruling, NodeState state, CancellationToken cancellationToken)
    {
        var rules = ruling.Pod.Rules.Select(r => r.Rule).ToHashSet();
        var sets = rules.SelectMany(id => state.Policies.Rules.GetValueOrDefault(id)?.Peers ?? []).ToHashSet(StringComparer.Ordinal);
        var other = ruling.Direction == PolicyDirection.Ingress ? ruling.Connection.Source : ruling.Connection.Target;
        RecordedEvent? found = null;
        var looks = 0;
        foreach (var stream in await history.StreamsAsync(ObservedPolicies.Prefix, cancellationToken))
        {
            await foreach (var e in history.BackAsync(stream, state.Ordering, cancellationToken))
            {
                if (e.Event is not PoliciesChanged change || !Decides(change))
                    continue;
                found = e;
                if (ruling.IsAllowed || ++looks == MostLooks || !await WasRefusedBeforeAsync(e, ruling, cancellationToken))
                    return await new Causes(history).OfEventAsync(e, cancellationToken);
            }
        }
        return found is not null
            ? await new Causes(history).OfEventAsync(found, cancellationToken)
            : CauseChain.Empty with { Missing = "the journal no longer has the change of policies that led to it" };

        bool Decides(PoliciesChanged change) => change.Pods.Any(p => p.Key == ruling.Pod.Key)
            || change.Rules.Any(r => rules.Contains(r.Id))
            || change.Sets.Any(s => (sets.Contains(s.Set) || IsOfService(s.Set)) && s.Added.Concat(s.Removed).Any(p => p.Block.Contains(other)));

        bool IsOfService(string set) => ruling.Service is { } service && ServiceSets.ServiceOf(set)?.Block.Contains(service.Target) == true;
    }

    /// <summary>Whether what refuses the connection did so before an event too: then that one has only changed something beside it.</summary>
    private async Task<bool> WasRefusedBeforeAsync(RecordedEvent e, PolicyRuling ruling, CancellationToken cancellationToken)
    {
        NodeState before;
        try
        {
            before = (await history.StateAsync(new Moment(e.Ordering - 1, e.Envelope.Hlc.Time, null), cancellationToken)).State;
        }
        catch (HistoryException)
        {
            // The journal does not reach back that far.
            return false;
        }
        if (before.Policies.Pods.GetValueOrDefault(ruling.Pod.Key) is not { } pod)
            return false;
        var earlier = new ServiceJudge(new PolicyJudge(before.Policies), before.Bridge.Configured)
            .Judge(pod, ruling.Direction, ruling.Service ?? ruling.Connection);
        return earlier.Outcome == ruling.Outcome && ruling.Outcome switch
        {
            PolicyOutcome.Denied => $"{earlier.Rule}" == $"{ruling.Rule}",
            PolicyOutcome.NoRule => ruling.Isolating.IsEmpty || ruling.Isolating.Any(earlier.Isolating.Contains),
            _ => true,
        };
    }
}
