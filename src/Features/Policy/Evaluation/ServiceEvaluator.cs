using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Evaluates connections from pods to Services before kube-proxy has chosen an endpoint. One is allowed if all endpoints are.</summary>
/// <remarks>
/// A packet to a ClusterIP with a pod endpoint returns to the bridge after DNAT, and is evaluated then. A packet to any other endpoint does not return,
/// and one to a LoadBalancer IP may return masqueraded, so these must be evaluated before DNAT.
/// </remarks>
/// <param name="nodeAddresses">The addresses of the pods' own node, which NetworkPolicies never block.</param>
/// <param name="serviceCidrs">The ClusterIP ranges. Unless a Service is evaluated before DNAT, the bridge passes its connections to the host.</param>
public sealed class ServiceEvaluator(PolicyEvaluator evaluator, ImmutableArray<IpAddress> nodeAddresses, params ImmutableArray<Cidr> serviceCidrs)
{
    /// <summary>Evaluates as a node's bridge does.</summary>
    public ServiceEvaluator(PolicyEvaluator evaluator, BridgeEvent.BridgeConfigured? bridge)
        : this(evaluator, LocalNodeAddresses.Of(bridge), bridge?.ServiceCidrs ?? [])
    {
    }

    /// <summary>The address ranges of Services. <c>--service-cidr</c> may be wider than the ranges in the API.</summary>
    public static IEnumerable<Cidr> EffectiveCidrs(ImmutableArray<Cidr> serviceCidrs, PolicyState state)
    {
        var actual = state.Sets.GetValueOrDefault(ServiceSets.ServiceCidrs, []);
        return actual.IsEmpty ? serviceCidrs
            : serviceCidrs.SelectMany(configured => actual.Select(r => r.Block).Where(configured.Overlaps).Select(r => configured.Contains(r) ? r : configured))
                .Distinct();
    }

    /// <summary>The addresses and ports of the Services that must be evaluated before DNAT, if their endpoints are known.</summary>
    public static IEnumerable<PolicyPeer> ServicesIn(PolicyState state) =>
        state.Sets.GetValueOrDefault(ServiceSets.NonPodServices, []).Union(state.Sets.GetValueOrDefault(ServiceSets.LoadBalancers, []))
            .Where(service => !EndpointsIn(state, service).IsEmpty);

    public static ImmutableSortedSet<PolicyPeer> EndpointsIn(PolicyState state, PolicyPeer service) =>
        state.Sets.GetValueOrDefault(ServiceSets.EndpointsOf(service), []);

    /// <summary>The verdict for a Service. If a LoadBalancer IP's endpoints yield no verdict, the rules apply to the address itself.</summary>
    /// <param name="service">One of <see cref="ServicesIn"/>.</param>
    public (PolicyOutcome Outcome, PolicyRule? Rule, PolicyPeer Endpoint) Decide(PodPolicies pod, PolicyPeer service)
    {
        var verdict = DecideByEndpoints(pod, service);
        var isFinal = !IsInSet(ServiceSets.LoadBalancers, service)
            || verdict.Outcome == PolicyOutcome.Accepted && !IsAddressDenied(pod, service, verdict.Rule!, verdict.Endpoint)
            || verdict.Outcome == PolicyOutcome.Denied && !evaluator.MayAcceptBefore(verdict.Rule, pod, ConnectionTo(default, service));
        return isFinal ? verdict : (PolicyOutcome.NotSelected, null, service);
    }

    /// <summary>The verdict for the first endpoint that is blocked or, if none is, for the first one that a rule allows.</summary>
    private (PolicyOutcome Outcome, PolicyRule? Rule, PolicyPeer Endpoint) DecideByEndpoints(PodPolicies pod, PolicyPeer service)
    {
        (PolicyOutcome Outcome, PolicyRule? Rule, PolicyPeer Endpoint)? first = null;
        foreach (var endpoint in EndpointsIn(evaluator.State, service))
        {
            var (outcome, rule) = evaluator.Decide(pod, PolicyDirection.Egress, ConnectionTo(default, endpoint));
            if (outcome == PolicyOutcome.NoRule && nodeAddresses.Contains(endpoint.Block.Network))
                outcome = PolicyOutcome.NotSelected;
            if (outcome is not (PolicyOutcome.Accepted or PolicyOutcome.NotSelected))
                return (outcome, rule, endpoint);
            if (first is null || first.Value.Rule is null)
                first = (outcome, rule, endpoint);
        }
        return first ?? (PolicyOutcome.NotSelected, null, service);
    }

    /// <summary>Evaluates any connection. Those that are not to a Service go to <see cref="PolicyEvaluator.Evaluate"/>.</summary>
    public PolicyVerdict Evaluate(PodPolicies pod, PolicyDirection direction, ConnectionTuple connection)
    {
        if (direction == PolicyDirection.Ingress)
            return evaluator.Evaluate(pod, direction, connection);
        var verdict = EvaluateService(pod, connection) ?? evaluator.Evaluate(pod, direction, connection);
        return !verdict.IsAllowed && pod.Network is null && IsApiServer(verdict.Connection) ? verdict with { IsToApiServer = true } : verdict;
    }

    private bool IsApiServer(ConnectionTuple connection) => EffectiveCidrs(serviceCidrs, evaluator.State)
        .Any(cidr => EndpointsIn(evaluator.State, ApiServerService.In(cidr)).Contains(TargetOf(connection)));

    /// <returns>Null if the connection is not to a Service.</returns>
    private PolicyVerdict? EvaluateService(PodPolicies pod, ConnectionTuple connection)
    {
        if (pod.Network is not null || connection.Port == 0)
            return null;
        var service = TargetOf(connection);
        var isLoadBalancer = IsInSet(ServiceSets.LoadBalancers, service);
        if (!isLoadBalancer && !IsInSet(ServiceSets.NonPodServices, service) || EndpointsIn(evaluator.State, service).IsEmpty)
        {
            return !pod.AwaitsPolicies && EffectiveCidrs(serviceCidrs, evaluator.State).Any(block => block.Contains(connection.Target))
                ? new PolicyVerdict(pod, PolicyDirection.Egress, connection, PolicyOutcome.NotSelected, null, []) : null;
        }
        var (outcome, _, endpoint) = Decide(pod, service);
        if (isLoadBalancer && outcome == PolicyOutcome.NotSelected)
            return null;
        return evaluator.Evaluate(pod, PolicyDirection.Egress, ConnectionTo(connection.Source, endpoint)) with { Outcome = outcome, Service = connection };
    }

    /// <summary>Whether the tier Admin denies a LoadBalancer IP before it accepts or passes the endpoint. A namespace must not overrule that.</summary>
    private bool IsAddressDenied(PodPolicies pod, PolicyPeer service, PolicyRule accepting, PolicyPeer endpoint) =>
        evaluator.FindAdminAddressRule(pod, service) is { Action: PolicyAction.Deny } deny
        && deny.Order < ((accepting.Tier == PolicyTier.Admin ? accepting : evaluator.FindAdminAddressRule(pod, endpoint))?.Order ?? int.MaxValue);

    private bool IsInSet(string list, PolicyPeer service) => evaluator.State.Sets.GetValueOrDefault(list, []).Contains(service);

    internal static PolicyPeer TargetOf(ConnectionTuple connection) =>
        new(new Cidr(connection.Target, connection.Target.Width), new PortRange(connection.Protocol, connection.Port));

    /// <summary>A connection to a member of one of the <see cref="ServiceSets"/>.</summary>
    public static ConnectionTuple ConnectionTo(IpAddress source, PolicyPeer endpoint) =>
        new(source, endpoint.Block.Network, endpoint.Port!.Value.Protocol, endpoint.Port.Value.First);
}
