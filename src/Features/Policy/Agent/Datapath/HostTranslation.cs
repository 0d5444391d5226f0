using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>A pod's open TCP connection that the host translates, because it began before the bridge served its address.</summary>
/// <remarks>The bridge tracks it with the address that the pod dialled, so the rules' own flows can't match its real server.</remarks>
/// <param name="Dialled">The connection as the pod sends it.</param>
/// <param name="Real">The connection from the pod to its real server.</param>
public readonly record struct HostTranslation(ConnectionTuple Dialled, ConnectionTuple Real)
{
    /// <summary>Those whose address the bridge serves now, or all until the Services are known.</summary>
    /// <remarks>For the Service of another proxy, the rules apply to its address. A verdict on its servers would cut the connections that they allow.</remarks>
    internal static ImmutableHashSet<HostTranslation> ReplacedByBridge(ImmutableHashSet<HostTranslation> translations, NodeState state)
    {
        if (translations.IsEmpty || state.ServiceProxy is not { HasSynced: true } proxy)
            return translations;
        // The node's own addresses have the node ports and host ports.
        var served = proxy.Addresses.Concat(LocalNodeAddresses.Of(state.Bridge.Configured)).ToHashSet();
        return [.. translations.Where(translation => served.Contains(translation.Dialled.Target))];
    }

    /// <summary>One flow for each pod and dialled address. Its connections go on if the pod's rules allow all their servers.</summary>
    internal static ImmutableArray<PolicyFlowPart> PartsFor(IEnumerable<HostTranslation> translations, NodeState state)
    {
        var (evaluator, byClient) = (PolicyEvaluator.Of(state), translations.ToLookup(translation => translation.Dialled.Source));
        return
        [
            .. from port in state.Ports.Values
               where port is { IsDesired: true, Request: { Virtual: null, Pod: not null } }
               let pod = state.Policies.PoliciesOf(port.Request!.Pod!, null)
               where pod is not null
               from address in port.Addresses
               from dialled in byClient[address.Address].GroupBy(translation => translation.Dialled, translation => translation.Real)
               select PolicyFlows.ForHostTranslated(state.Bridge.Configured!.Vni, dialled.Key, dialled.All(real => IsAllowed(pod, real))),
        ];

        bool IsAllowed(PodPolicies pod, ConnectionTuple real) =>
            real.Target == real.Source || evaluator.Decide(pod, PolicyDirection.Egress, real).Outcome is PolicyOutcome.Accepted or PolicyOutcome.NotSelected;
    }
}
