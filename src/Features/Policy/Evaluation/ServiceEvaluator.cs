using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Evaluates connections from pods to Services with endpoints outside the pod network. A connection is allowed if all these endpoints are.</summary>
/// <remarks>
/// The host chooses the endpoint. A packet for a pod endpoint returns to the bridge and is evaluated again; a packet for any other endpoint does not.
/// </remarks>
/// <param name="node">The addresses of the pods' own node, which NetworkPolicies never block.</param>
/// <param name="serviceCidrs">The bridge forwards connections to other Services in these ranges to the host.</param>
public sealed class ServiceEvaluator(PolicyEvaluator evaluator, ImmutableArray<IpAddress> node, params ImmutableArray<Cidr> serviceCidrs)
{
    /// <summary>Evaluates as a node's bridge does.</summary>
    public ServiceEvaluator(PolicyEvaluator evaluator, BridgeEvent.BridgeConfigured? bridge)
        : this(evaluator, OwnAddresses.Of(bridge), bridge?.ServiceCidrs ?? [])
    {
    }

    /// <summary>The address ranges of Services. <c>--service-cidr</c> may be wider than the ranges in the API.</summary>
    public static IEnumerable<Cidr> BlocksOf(ImmutableArray<Cidr> serviceCidrs, PolicyState state)
    {
        var real = state.Sets.GetValueOrDefault(ServiceSets.Addresses, []);
        return real.IsEmpty ? serviceCidrs
            : serviceCidrs.SelectMany(given => real.Select(r => r.Block).Where(given.Overlaps).Select(r => given.Contains(r) ? r : given)).Distinct();
    }

    /// <summary>The Services that have such endpoints, by address and port, as far as the endpoints are known.</summary>
    public static IEnumerable<PolicyPeer> ServicesIn(PolicyState state) =>
        state.Sets.GetValueOrDefault(ServiceSets.Outside, []).Where(service => !EndpointsIn(state, service).IsEmpty);

    public static ImmutableSortedSet<PolicyPeer> EndpointsIn(PolicyState state, PolicyPeer service) =>
        state.Sets.GetValueOrDefault(ServiceSets.EndpointsOf(service), []);

    /// <summary>The verdict for the first endpoint that is blocked or, if none is, for the first one that a rule allows.</summary>
    /// <param name="service">One of <see cref="ServicesIn"/>.</param>
    public (PolicyOutcome Outcome, PolicyRule? Rule, PolicyPeer Endpoint) Decide(PodPolicies pod, PolicyPeer service)
    {
        (PolicyOutcome Outcome, PolicyRule? Rule, PolicyPeer Endpoint)? first = null;
        foreach (var endpoint in EndpointsIn(evaluator.State, service))
        {
            var (outcome, rule) = evaluator.Decide(pod, PolicyDirection.Egress, To(default, endpoint));
            if (outcome == PolicyOutcome.NoRule && node.Contains(endpoint.Block.Network))
                outcome = PolicyOutcome.NotSelected;
            if (outcome is not (PolicyOutcome.Accepted or PolicyOutcome.NotSelected))
                return (outcome, rule, endpoint);
            if (first is null || first.Value.Rule is null)
                first = (outcome, rule, endpoint);
        }
        return first ?? (PolicyOutcome.NotSelected, null, service);
    }

    /// <summary>Evaluates any connection. Those that are not to such a Service go to <see cref="PolicyEvaluator.Evaluate"/>.</summary>
    public PolicyVerdict Evaluate(PodPolicies pod, PolicyDirection direction, ConnectionTuple connection) =>
        (direction == PolicyDirection.Egress ? JudgeService(pod, connection) : null) ?? evaluator.Evaluate(pod, direction, connection);

    /// <returns>Null if the connection is not to a Service.</returns>
    private PolicyVerdict? JudgeService(PodPolicies pod, ConnectionTuple connection)
    {
        if (pod.Network is not null || connection.Port == 0)
            return null;
        var service = new PolicyPeer(new Cidr(connection.Target, connection.Target.Width), new PortRange(connection.Protocol, connection.Port));
        if (!evaluator.State.Sets.GetValueOrDefault(ServiceSets.Outside, []).Contains(service) || EndpointsIn(evaluator.State, service).IsEmpty)
        {
            return !pod.IsClosed && BlocksOf(serviceCidrs, evaluator.State).Any(block => block.Contains(connection.Target))
                ? new PolicyVerdict(pod, PolicyDirection.Egress, connection, PolicyOutcome.NotSelected, null, []) : null;
        }
        var (outcome, _, endpoint) = Decide(pod, service);
        return evaluator.Evaluate(pod, PolicyDirection.Egress, To(connection.Source, endpoint)) with { Outcome = outcome, Service = connection };
    }

    private static ConnectionTuple To(IpAddress source, PolicyPeer endpoint) =>
        new(source, endpoint.Block.Network, endpoint.Port!.Value.Protocol, endpoint.Port.Value.First);
}
