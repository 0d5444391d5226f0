using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>The policy flows for Services. Verdicts are re-evaluated only after a change that affects the Services' endpoints.</summary>
/// <remarks>Not thread-safe; lives on the event loop.</remarks>
internal sealed class ServicePlan(BridgeEvent.BridgeConfigured bridge)
{
    private readonly ImmutableArray<IpAddress> _nodeAddresses = LocalNodeAddresses.Of(bridge);
    private readonly Dictionary<string, (ImmutableSortedSet<PolicyPeer> All, ImmutableSortedSet<PolicyPeer> Reduced)> _reducedSets =
        new(StringComparer.Ordinal);
    private ImmutableArray<IpAddress> _endpoints = [];
    private PolicyState _latest = PolicyState.Empty, _evaluated = PolicyState.Empty;
    private ImmutableArray<ServiceVerdict> _verdicts = [];

    /// <summary>The verdicts on connections to Services that must be decided before kube-proxy's DNAT (<see cref="ServiceEvaluator"/>).</summary>
    public ImmutableArray<ServiceVerdict> VerdictsFor(PolicyState policies)
    {
        if (ReferenceEquals(policies, _latest))
            return _verdicts;
        _latest = policies;
        var reduced = ReduceToEndpoints(policies);
        if (!ReferenceEquals(policies.Rules, _evaluated.Rules) || !ReferenceEquals(policies.Pods, _evaluated.Pods)
            || !ReferenceEquals(reduced, _evaluated.Sets))
        {
            _evaluated = policies with { Sets = reduced };
            _verdicts = ServiceVerdict.EvaluateAll(_evaluated, _nodeAddresses);
        }
        return _verdicts;
    }

    public ImmutableArray<PolicyFlowPart> PartsFor(NodeState state)
    {
        var verdicts = VerdictsFor(state.Policies);
        var addresses = verdicts.IsEmpty ? null : state.Ports.Values.Where(p => p is { IsDesired: true, Request: { Virtual: null, Pod: not null } })
            .SelectMany(p => p.Addresses.Select(a => (Pod: PodPolicies.KeyOf(p.Request!.Pod!.Namespace, p.Request.Pod.Name, null), a.Address)))
            .ToLookup(p => p.Pod, p => p.Address);
        return
        [
            .. ServiceEvaluator.EffectiveCidrs(bridge.ServiceCidrs ?? [], state.Policies).Select(block => PolicyFlows.ForServiceCidr(bridge.Vni, block)),
            .. verdicts.SelectMany(r => PolicyFlows.ForServiceVerdict(r, bridge.Vni, r.Pods.SelectMany(pod => addresses![pod]))),
        ];
    }

    /// <summary>The rules' peer address sets, reduced to the few CIDRs that contain a Service endpoint. An unchanged result is the same instance.</summary>
    private ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> ReduceToEndpoints(PolicyState policies)
    {
        var (nonPodServices, balancers) =
            (policies.Sets.GetValueOrDefault(ServiceSets.NonPodServices, []), policies.Sets.GetValueOrDefault(ServiceSets.LoadBalancers, []));
        var services = nonPodServices.Union(balancers);
        if (services.IsEmpty)
            return PolicyState.Empty.Sets;
        var reduced = PolicyState.Empty.Sets.ToBuilder();
        (reduced[ServiceSets.NonPodServices], reduced[ServiceSets.LoadBalancers]) = (nonPodServices, balancers);
        foreach (var service in services)
            reduced[ServiceSets.EndpointsOf(service)] = ServiceEvaluator.EndpointsIn(policies, service);
        ImmutableArray<IpAddress> endpoints =
            [.. services.SelectMany(s => reduced[ServiceSets.EndpointsOf(s)]).Concat(balancers).Select(e => e.Block.Network).Distinct().Order()];
        if (!endpoints.SequenceEqual(_endpoints))
        {
            _endpoints = endpoints;
            _reducedSets.Clear();
        }
        foreach (var name in policies.Rules.Values.Where(r => r.Direction == PolicyDirection.Egress).SelectMany(r => r.UsedSets))
            reduced[name] = ReduceToEndpoints(name, policies.Sets.GetValueOrDefault(name, []));
        return reduced.Count == _evaluated.Sets.Count && reduced.All(set => _evaluated.Sets.TryGetValue(set.Key, out var before) && before.SetEquals(set.Value))
            ? _evaluated.Sets
            : reduced.ToImmutable();
    }

    private ImmutableSortedSet<PolicyPeer> ReduceToEndpoints(string name, ImmutableSortedSet<PolicyPeer> all)
    {
        if (!_reducedSets.TryGetValue(name, out var cached) || !ReferenceEquals(cached.All, all))
            _reducedSets[name] = cached = (all, [.. _endpoints.SelectMany(address => MembersContaining(address, all))]);
        return cached.Reduced;
    }

    /// <summary>The members that contain an address. They are looked up by CIDR, because a set may have thousands of pods.</summary>
    private static IEnumerable<PolicyPeer> MembersContaining(IpAddress address, ImmutableSortedSet<PolicyPeer> all)
    {
        for (var length = 0; length <= address.Width; length++)
        {
            var block = new Cidr(address, length);
            var at = all.IndexOf(new PolicyPeer(block));
            for (at = at < 0 ? ~at : at; at < all.Count && all[at].Block == block; at++)
                yield return all[at];
        }
    }
}
