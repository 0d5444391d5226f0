using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <summary>A pod on the default network whose DNS answers the agent reads.</summary>
/// <param name="Pod">NAMESPACE/NAME.</param>
/// <param name="HoldsAnswers">Whether it has rules with domain names, so that each answer is held back until its flows are installed.</param>
internal sealed record WatchedPod(AttachmentId Attachment, string Pod, uint Port, int MtuBytes, ImmutableArray<IpAddress> Addresses, bool HoldsAnswers)
{
    /// <param name="recordsAll">Whether pods without domain rules are watched too.</param>
    public static IEnumerable<WatchedPod> ListAll(NodeState state, bool recordsAll)
    {
        var rules = state.Policies.Rules.Values.Where(rule => rule.Domain is not null).Select(rule => rule.Id).ToHashSet();
        if (state.Bridge.Configured is not { } bridge || rules.Count == 0 && !recordsAll)
            yield break;

        foreach (var (attachment, port) in state.Ports)
        {
            if (port is not { IsDesired: true, OfPort: { } number, Request: { Virtual: null, Pod: { } pod } request })
                continue;

            var key = PodPolicies.KeyOf(pod.Namespace, pod.Name, null);
            var policies = state.Policies.PoliciesOf(pod, null);
            var holdsAnswers = policies?.Rules.Any(applied => rules.Contains(applied.Rule)) == true;
            if (holdsAnswers || recordsAll || policies is { HasAuditedDomains: true })
            {
                yield return new WatchedPod(
                    attachment, key, number.Value, Math.Min(request.MtuBytes, bridge.MtuBytes), [.. port.Addresses.Select(a => a.Address)], holdsAnswers);
            }
        }
    }

    /// <summary>Whether <see cref="ListAll"/> returns the same pods for two states. It compares only references.</summary>
    public static bool HaveSameInputs(NodeState first, NodeState second) =>
        ReferenceEquals(first.Ports, second.Ports) && ReferenceEquals(first.Bridge, second.Bridge)
        && ReferenceEquals(first.Policies.Rules, second.Policies.Rules) && ReferenceEquals(first.Policies.Pods, second.Policies.Pods)
        && first.Policies.DeletedPods == second.Policies.DeletedPods;
}
