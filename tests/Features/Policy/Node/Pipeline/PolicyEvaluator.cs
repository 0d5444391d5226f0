using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>A connection by its first packet.</summary>
/// <param name="Port">0 for protocols without ports.</param>
internal readonly record struct ConnectionTuple(NetworkName? Network, IpAddress From, IpAddress To, byte Protocol, ushort Port);

/// <summary>Says from the policies alone whether a node lets a connection pass. It shares no code with the flows.</summary>
internal sealed class PolicyEvaluator(NodeState state)
{
    internal bool Allows(ConnectionTuple connection) =>
        Allows(connection, PolicyDirection.Egress) && Allows(connection, PolicyDirection.Ingress);

    private bool Allows(ConnectionTuple connection, PolicyDirection direction)
    {
        var (own, other) = direction == PolicyDirection.Egress ? (connection.From, connection.To) : (connection.To, connection.From);
        if (PoliciesOn(own, connection.Network) is not { } pod)
            return true;
        if (direction == PolicyDirection.Ingress && connection.Network is null && Identities().Contains(other))
            return true;
        if (pod.AwaitsPolicies)
            return false;
        var isIsolated = direction == PolicyDirection.Egress ? pod.IsEgressIsolated : pod.IsIngressIsolated;
        if (Decide(PolicyTier.Admin) is { } first && first != PolicyAction.Pass)
            return first == PolicyAction.Accept;
        if (Decide(PolicyTier.NetworkPolicy) is { } action)
            return action == PolicyAction.Accept;
        return !isIsolated && Decide(PolicyTier.Baseline) != PolicyAction.Deny;

        PolicyAction? Decide(PolicyTier tier) => pod.Rules
            .Select(applied => (applied, Rule: state.Policies.Rules[applied.Rule]))
            .Where(r => r.Rule.Tier == tier && r.Rule.Direction == direction && Matches(r.Rule, r.applied, connection, other))
            .OrderBy(r => r.Rule.Order).ThenBy(r => r.Rule.Action != PolicyAction.Deny).Select(r => (PolicyAction?)r.Rule.Action).FirstOrDefault();
    }

    private bool Matches(PolicyRule rule, AppliedRule applied, ConnectionTuple connection, IpAddress other)
    {
        return IsPort(applied.Port) && (rule.Ports is not { } ports || ports.Any(p => IsPort(p)))
            && (rule.Peers is not { } sets || sets.Any(set => Has(set) && !(set.StartsWith("outside", StringComparison.Ordinal) && Has("from nodes"))));

        bool Has(string set) => state.Policies.Sets[set].Any(peer => !peer.IsException && peer.Block.Contains(other) && IsPort(peer.Port)
            && !state.Policies.Sets[set].Any(e => e.IsException && e.Block.Contains(other) && e.Block.PrefixLength > peer.Block.PrefixLength));

        // Every ICMP packet here is a ping.
        bool IsPort(PortRange? port) => port?.Contains(connection.Protocol, connection.Protocol switch { 1 => 8, 58 => 128, _ => connection.Port }) != false;
    }

    private PodPolicies? PoliciesOn(IpAddress address, NetworkName? network)
    {
        var port = state.Ports.Values.FirstOrDefault(p => p.Request!.Virtual?.Network == network && p.Addresses.Any(a => a.Address == address));
        return port?.Request!.Pod is { } pod
            ? state.Policies.Pods.Values.FirstOrDefault(p => (p.Namespace, p.Name, p.Network) == (pod.Namespace, pod.Name, network))
            : null;
    }

    private IEnumerable<IpAddress> Identities() => state.Bridge.Configured!.PodCidrs.Select(c => c.At(2));
}
