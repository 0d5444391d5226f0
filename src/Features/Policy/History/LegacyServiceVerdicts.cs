using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Explains the flows that the last release had for connections to Services that kube-proxy translated.</summary>
/// <remarks>They let a ClusterIP pass, unless the Service was in the <see cref="ServiceSets"/> and one of its endpoints there was denied.</remarks>
internal static class LegacyServiceVerdicts
{
    /// <returns>Null if the rules applied to the connection's own target, as they always do in states of this release.</returns>
    public static PolicyVerdict? Evaluate(PolicyEvaluator evaluator, NodeState state, PodPolicies pod, PolicyDirection direction, ConnectionTuple connection)
    {
        if (direction != PolicyDirection.Egress || pod is not { Network: null, AwaitsPolicies: false } || !ServiceSets.AreIn(state.Policies))
            return null;

        var ranges = (state.Bridge.Configured?.ServiceCidrs ?? []).Where(cidr => cidr.Contains(connection.Target)).ToArray();
        var node = LocalNodeAddresses.Of(state.Bridge.Configured);
        var denial = ServiceSets.EndpointsOf(state.Policies, connection).Select(endpoint => evaluator.Evaluate(pod, direction, endpoint))
            .FirstOrDefault(verdict => !verdict.IsAllowed && !(verdict.Outcome == PolicyOutcome.NoRule && node.Contains(verdict.Connection.Target)));
        // Without a Deny rule for an endpoint, a LoadBalancer IP could still be allowed by its address.
        if (ranges.Length == 0)
            return denial is { Outcome: PolicyOutcome.Denied } ? denial with { Service = connection } : null;
        return denial is null
            ? new PolicyVerdict(pod, direction, connection, PolicyOutcome.NotSelected, null, [])
            : denial with { Service = connection, IsToApiServer = ranges.Any(cidr => ApiServerService.AddressIn(cidr) == connection.Target) };
    }
}
