using Fabric.Messages;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Reads a node's rules directly, without flows. So a wrong verdict is known to come from the rules or from the flows.</summary>
internal static class PolicyStateJudge
{
    /// <summary>Whether a pod's rules allow a connection in a direction.</summary>
    /// <param name="pod">The pod's key, as <see cref="PodPolicies.Key"/>.</param>
    /// <param name="peer">The other end.</param>
    /// <param name="isOwnNode">The other end is the pod's own node, which always reaches it.</param>
    public static bool Allows(PolicyState state, string pod, PolicyDirection direction, IpAddress peer, bool isOwnNode, string protocol, ushort port)
    {
        if (!state.Pods.TryGetValue(pod, out var policies) || isOwnNode && direction == PolicyDirection.Ingress)
            return true;
        if (policies.AwaitsPolicies)
            return false;
        var number = protocol switch { "TCP" => PortRange.Tcp, "UDP" => PortRange.Udp, "SCTP" => PortRange.Sctp, _ => peer.IsV6 ? (byte)58 : (byte)1 };
        port = number switch { 1 => 8, 58 => 128, _ => port };
        var matching = policies.Rules.Select(applied => (Applied: applied, Rule: state.Rules[applied.Rule]))
            .Where(r => r.Rule.Direction == direction && Matches(state, r.Applied, r.Rule, peer, number, port))
            .Select(r => r.Rule).ToList();
        var isIsolated = direction == PolicyDirection.Ingress ? policies.IsIngressIsolated : policies.IsEgressIsolated;
        return First(matching, PolicyTier.Admin)
            ?? First(matching, PolicyTier.NetworkPolicy)
            ?? (!isIsolated && First(matching, PolicyTier.Baseline) != false);
    }

    private static bool? First(List<PolicyRule> matching, PolicyTier tier) =>
        matching.Where(r => r.Tier == tier).MinBy(r => r.Order)?.Action switch
        {
            PolicyAction.Accept => true,
            PolicyAction.Deny => false,
            _ => null,
        };

    private static bool Matches(PolicyState state, AppliedRule applied, PolicyRule rule, IpAddress peer, byte protocol, ushort port)
    {
        var own = applied.Port is not { } named || named.Contains(protocol, port);
        var ports = rule.Ports is not { } listed || listed.Any(p => p.Contains(protocol, port));
        return own && ports && (rule.Peers is not { } sets
            || sets.Any(set => Has(set) && !(OutsideSets.IsOutside(set) && Has(OutsideSets.Nodes))));

        bool Has(string set) => state.Sets[set].Any(p => !p.IsException && p.Block.Contains(peer) && p.Port?.Contains(protocol, port) != false
            && !state.Sets[set].Any(except => except.IsException && except.Block.Contains(peer) && except.Block.PrefixLength > p.Block.PrefixLength));
    }
}
