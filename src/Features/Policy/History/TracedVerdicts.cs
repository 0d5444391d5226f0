using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The policy verdicts at both ends of a traced connection.</summary>
public static class TracedVerdicts
{
    /// <summary>The verdict for one direction on a node; null if that end is not on the node, or nothing is known about it.</summary>
    public static PolicyVerdict? EvaluatePolicies(this TracedEndpoints ends, NodeState state, PolicyDirection direction) =>
        (direction == PolicyDirection.Egress ? ends.Source : ends.Target) is { } end
        && state.Ports.GetValueOrDefault(end)?.Request is { Pod: { } pod } request
        && state.Policies.PoliciesOf(pod, request.Virtual?.Network) is { } policies
            ? Evaluate(PolicyEvaluator.Of(state), state, policies, direction, ends.Connection)
            : null;

    /// <summary>Why a flow table drops the connection's packets; null if it is not a policy table, or if the rules would allow them.</summary>
    public static PolicyVerdict? FindDenial(this TracedEndpoints ends, NodeState state, byte table) =>
        DirectionOf(table) is { } direction && ends.EvaluatePolicies(state, direction) is { IsAllowed: false } verdict ? verdict : null;

    /// <summary>The direction that a table evaluates; null if it is not a policy table.</summary>
    public static PolicyDirection? DirectionOf(byte table) => table switch
    {
        >= (byte)PipelineTable.EgressAdmin and < (byte)PipelineTable.Forward => PolicyDirection.Egress,
        > (byte)PipelineTable.Forward and < (byte)PipelineTable.Commit => PolicyDirection.Ingress,
        _ => null,
    };

    /// <summary>The verdict of the flows that a recorded state had.</summary>
    internal static PolicyVerdict Evaluate(
        PolicyEvaluator evaluator, NodeState state, PodPolicies pod, PolicyDirection direction, ConnectionTuple connection) =>
        LegacyServiceVerdicts.Evaluate(evaluator, state, pod, direction, connection) ?? WithApiServer(evaluator.Evaluate(pod, direction, connection), state);

    private static PolicyVerdict WithApiServer(PolicyVerdict verdict, NodeState state) =>
        verdict is { IsAllowed: false, Direction: PolicyDirection.Egress, Pod.Network: null, Connection: var connection }
            ? verdict with { IsToApiServer = state.ServiceProxy?.ApiServers.Contains((connection.Target, connection.Port)) == true }
            : verdict;
}
