using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>
/// Subscribes to the address sets (Services and their endpoints) needed to evaluate connections to Services, as long as any policy in the cluster applies to
/// egress.
/// </summary>
/// <remarks>This happens even if no pod on this node is selected, so that the sets are ready for the first one.</remarks>
internal sealed class UsedServices(RuleSets sets)
{
    private static readonly PeerSelector[] s_lists = [PeerSelector.NonPodServices, PeerSelector.LoadBalancers];

    private readonly Dictionary<PeerSelector, ImmutableSortedSet<PolicyPeer>> _services = [];
    private int _egressPolicyCount;

    public void Replace(PolicyDefinition? old, PolicyDefinition? @new)
    {
        var before = _egressPolicyCount;
        _egressPolicyCount += (NeedsServices(@new) ? 1 : 0) - (NeedsServices(old) ? 1 : 0);
        if (before == 0 && _egressPolicyCount > 0)
        {
            foreach (var list in s_lists)
                sets.Acquire(list);
            sets.Acquire(PeerSelector.ServiceCidrs);
        }
        else if (before > 0 && _egressPolicyCount == 0)
        {
            foreach (var list in s_lists)
            {
                Set(list, []);
                sets.Release(list);
            }
            sets.Release(PeerSelector.ServiceCidrs);
        }
    }

    /// <summary>Sets the members of a list of Services, each of which has endpoints to follow.</summary>
    public void Set(PeerSelector list, ImmutableSortedSet<PolicyPeer> services)
    {
        if (_egressPolicyCount == 0 && !services.IsEmpty)
            return;
        var previous = _services.GetValueOrDefault(list, []);
        foreach (var service in services.Except(previous))
            sets.Acquire(PeerSelector.EndpointsOf(service));
        foreach (var service in previous.Except(services))
            sets.Release(PeerSelector.EndpointsOf(service));
        _services[list] = services;
    }

    private static bool NeedsServices(PolicyDefinition? policy) => policy is { Attachments: null }
        && (policy.IsolatesEgress || policy.Rules.Any(r => r.Direction == PolicyDirection.Egress));
}
