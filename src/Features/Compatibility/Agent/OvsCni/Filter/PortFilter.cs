using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Compatibility.Agent;

/// <summary>The policies of one pod interface on a user-managed bridge.</summary>
/// <param name="Rules">The allow rules of <paramref name="Pod"/>.</param>
/// <param name="Sets">The peers of these rules.</param>
/// <param name="IsMirrorOutput">Whether the port is the output of a mirror, and so has no connections of its own.</param>
public sealed record PortFilter(
    PodPolicies Pod, ImmutableArray<PolicyRule> Rules, ImmutableDictionary<string, ImmutableSortedSet<PolicyPeer>> Sets, bool IsMirrorOutput)
{
    /// <returns>Null if no policy isolates the interface.</returns>
    public static PortFilter? Of(PortEvent.AttachmentRequested request, PolicyState state)
    {
        if (request is not { Pod: { } name, UserBridge: { } port })
            return null;
        // A pod whose labels or policies can't be read yet has a record only for the default network.
        var pod = PoliciesOn(null) is { AwaitsPolicies: true } closed ? closed : PoliciesOn(UserBridgePort.PolicyNetwork(request.Network));
        if (pod is null or { IsIngressIsolated: false, IsEgressIsolated: false })
            return null;
        ImmutableArray<PolicyRule> rules =
        [
            .. pod.Rules.Select(applied => applied.Rule).Distinct().Select(id => state.Rules.GetValueOrDefault(id)).OfType<PolicyRule>()
                .Where(rule => rule.Action == PolicyAction.Accept),
        ];
        var sets = rules.SelectMany(rule => rule.Peers ?? []).Distinct().ToImmutableDictionary(set => set, set => state.Sets.GetValueOrDefault(set, []));
        return new PortFilter(pod, rules, sets, IsMirrorOutput: (port.Mirrors ?? []).Any(role => role.Output));

        PodPolicies? PoliciesOn(NetworkName? network) => state.PoliciesOf(name, network);
    }

    public bool IsIsolated(PolicyDirection direction) => direction == PolicyDirection.Ingress ? Pod.IsIngressIsolated : Pod.IsEgressIsolated;

    // Sets are compared by reference: they may be large, and the node's state keeps those that don't change.
    public bool Equals(PortFilter? other) => other is not null && (Pod, IsMirrorOutput) == (other.Pod, other.IsMirrorOutput)
        && Rules.SequenceEqual(other.Rules) && Sets.All(set => ReferenceEquals(set.Value, other.Sets.GetValueOrDefault(set.Key)));

    public override int GetHashCode() => Pod.GetHashCode();
}
