using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>Says which connections the policies of a moment refuse, with the judge that explains drops on the command line.</summary>
/// <remarks>Between two moments of a drag, hardly any node's policies differ, so verdicts are kept. For use by one thread at a time.</remarks>
internal sealed class ConnectionEvaluator
{
    private readonly Dictionary<NodeName, (PolicyState Policies, ServiceEvaluator Judge)> _judges = [];
    private readonly Dictionary<(ConnectionTuple, NetworkName?), (PolicyState? Egress, PolicyState? Ingress, PolicyVerdict? Refusal)> _known = [];

    /// <param name="nodes">The states of the nodes that pods were on, by the pods' names.</param>
    public MapConnection Judge(MapConnection talk, IReadOnlyDictionary<string, NodeState> nodes)
    {
        var (egress, ingress) = (nodes.GetValueOrDefault(talk.Source), nodes.GetValueOrDefault(talk.Target));
        if (!_known.TryGetValue((talk.Connection, talk.Network), out var known)
            || !ReferenceEquals(known.Egress, egress?.Policies) || !ReferenceEquals(known.Ingress, ingress?.Policies))
        {
            var refusal = Refusal(talk, talk.Source, PolicyDirection.Egress, egress) ?? Refusal(talk, talk.Target, PolicyDirection.Ingress, ingress);
            _known[(talk.Connection, talk.Network)] = known = (egress?.Policies, ingress?.Policies, refusal);
        }
        return known.Refusal is null ? talk : talk with { Refusal = known.Refusal };
    }

    private PolicyVerdict? Refusal(MapConnection talk, string pod, PolicyDirection direction, NodeState? state)
    {
        var key = talk.Network is { } network ? $"{pod}@{network}" : pod;
        return state?.Policies.Pods.GetValueOrDefault(key) is { } policies
            && JudgeOf(state).Evaluate(policies, direction, talk.Connection) is { IsAllowed: false } ruling ? ruling : null;
    }

    private ServiceEvaluator JudgeOf(NodeState state)
    {
        var node = state.Agent!.Node;
        if (!_judges.TryGetValue(node, out var known) || !ReferenceEquals(known.Policies, state.Policies))
            _judges[node] = known = (state.Policies, new ServiceEvaluator(new PolicyEvaluator(state.Policies), state.Bridge.Configured));
        return known.Judge;
    }
}
