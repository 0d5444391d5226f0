using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>Follows the sets needed to evaluate connections to Services, as long as any policy in the cluster applies to egress.</summary>
/// <remarks>This happens even if no pod on this node is selected, so that the sets are ready for the first one.</remarks>
internal sealed class UsedServices(RuleSets sets)
{
    private ImmutableSortedSet<PolicyPeer> _outside = [];
    private int _policies;

    public void Replace(PolicyDefinition? old, PolicyDefinition? @new)
    {
        var before = _policies;
        _policies += (NeedsThem(@new) ? 1 : 0) - (NeedsThem(old) ? 1 : 0);
        if (before == 0 && _policies > 0)
        {
            sets.Use(PeerSelector.OutsideServices);
            sets.Use(PeerSelector.ServiceAddresses);
        }
        else if (before > 0 && _policies == 0)
        {
            SetOutside([]);
            sets.Release(PeerSelector.OutsideServices);
            sets.Release(PeerSelector.ServiceAddresses);
        }
    }

    /// <summary>The members of <see cref="PeerSelector.OutsideServices"/>, each of which has endpoints to follow.</summary>
    public void SetOutside(ImmutableSortedSet<PolicyPeer> services)
    {
        if (_policies == 0 && !services.IsEmpty)
            return;
        foreach (var service in services.Except(_outside))
            sets.Use(PeerSelector.EndpointsOf(service));
        foreach (var service in _outside.Except(services))
            sets.Release(PeerSelector.EndpointsOf(service));
        _outside = services;
    }

    private static bool NeedsThem(PolicyDefinition? policy) => policy is { Attachments: null }
        && (policy.IsolatesEgress || policy.Rules.Any(r => r.Direction == PolicyDirection.Egress));
}
