using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>Determines which connections the policies deny at a given time, with the evaluator that explains drops on the command line.</summary>
/// <remarks>Few nodes' policies change between two steps of dragging the timeline, so verdicts are cached. Not thread-safe.</remarks>
internal sealed class ConnectionEvaluator
{
    private readonly Dictionary<NodeName, PolicyEvaluator> _evaluators = [];
    private readonly Dictionary<(ConnectionTuple, NetworkName?), (PolicyState? Egress, PolicyState? Ingress, PolicyVerdict? Denial)> _verdicts = [];

    /// <param name="nodes">The state of each pod's node, keyed by pod name.</param>
    public MapConnection Evaluate(MapConnection connection, IReadOnlyDictionary<string, NodeState> nodes)
    {
        var (egress, ingress) = (nodes.GetValueOrDefault(connection.Source), nodes.GetValueOrDefault(connection.Target));
        // A deleted pod matches no allow rule, so evaluating its past connections would report a false denial.
        if (!connection.HasRecordedDenial && (egress is null && IsPod(connection.Source) || ingress is null && IsPod(connection.Target)))
            return connection;
        if (!_verdicts.TryGetValue((connection.Connection, connection.Network), out var cached)
            || !ReferenceEquals(cached.Egress, egress?.Policies) || !ReferenceEquals(cached.Ingress, ingress?.Policies))
        {
            var denial = FindDenial(connection, connection.Source, PolicyDirection.Egress, egress)
                ?? FindDenial(connection, connection.Target, PolicyDirection.Ingress, ingress);
            _verdicts[(connection.Connection, connection.Network)] = cached = (egress?.Policies, ingress?.Policies, denial);
        }
        return cached.Denial is null ? connection : connection with { Denial = cached.Denial };
    }

    private static bool IsPod(string endpoint) => endpoint.Contains('/', StringComparison.Ordinal);

    private PolicyVerdict? FindDenial(MapConnection connection, string pod, PolicyDirection direction, NodeState? state)
    {
        if (state is null || pod.Split('/') is not [var ns, var name])
            return null;
        var address = direction == PolicyDirection.Egress ? connection.Connection.Source : connection.Connection.Target;
        // Without a deleted Pod the name decides, which saves reading the node's ports.
        var sandbox = state.Policies.DeletedPods is null ? new PodRef(ns, name, "") : new PodSandboxes(state).At(ns, name, connection.Network, address);
        return state.Policies.PoliciesOf(sandbox, connection.Network) is { } policies
            && EvaluatorOf(state, connection.Domains).Evaluate(policies, direction, connection.Connection) is { IsAllowed: false } verdict ? verdict : null;
    }

    private PolicyEvaluator EvaluatorOf(NodeState state, IEnumerable<string> domains)
    {
        var node = state.Agent!.Node;
        if (!_evaluators.TryGetValue(node, out var evaluator) || !ReferenceEquals(evaluator.State, state.Policies))
            _evaluators[node] = evaluator = new PolicyEvaluator(state.Policies);
        (evaluator.NamesOf, evaluator.Cluster) = (_ => domains, evaluator.Cluster.Update(state));
        return evaluator;
    }
}
