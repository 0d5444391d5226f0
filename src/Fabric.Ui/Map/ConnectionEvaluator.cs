using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>Determines which connections the policies deny at a given time, with the evaluator that explains drops on the command line.</summary>
/// <remarks>Few nodes' policies change between two steps of dragging the timeline, so verdicts are cached. Not thread-safe.</remarks>
internal sealed class ConnectionEvaluator
{
    private readonly Dictionary<NodeName, (PolicyState Policies, ServiceEvaluator Judge)> _judges = [];
    private readonly Dictionary<(ConnectionTuple, NetworkName?), (PolicyState? Egress, PolicyState? Ingress, PolicyVerdict? Refusal)> _known = [];

    /// <param name="nodes">The state of each pod's node, keyed by pod name.</param>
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
