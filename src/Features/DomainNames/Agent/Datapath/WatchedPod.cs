using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <summary>A pod on the default network whose DNS answers the agent reads.</summary>
/// <param name="Pod">NAMESPACE/NAME.</param>
/// <param name="IsHeld">Whether it has rules with domain names, so that each answer waits for its flows.</param>
internal sealed record WatchedPod(AttachmentId Attachment, string Pod, uint Port, int MtuBytes, ImmutableArray<IpAddress> Addresses, bool IsHeld)
{
    /// <param name="recordsAll">Whether pods without domain rules are watched too.</param>
    public static IEnumerable<WatchedPod> In(NodeState state, bool recordsAll)
    {
        var rules = state.Policies.Rules.Values.Where(rule => rule.Domain is not null).Select(rule => rule.Id).ToHashSet();
        if (state.Bridge.Configured is not { } bridge || rules.Count == 0 && !recordsAll)
            yield break;

        foreach (var (attachment, port) in state.Ports)
        {
            if (port is not { IsWanted: true, OfPort: { } number, Request: { Virtual: null, Pod: { } pod } request })
                continue;

            var key = PodPolicies.KeyOf(pod.Namespace, pod.Name, null);
            var policies = state.Policies.Pods.GetValueOrDefault(key);
            var isHeld = policies?.Rules.Any(applied => rules.Contains(applied.Rule)) == true;
            if (isHeld || recordsAll || policies is { HasAuditedDomains: true })
            {
                yield return new WatchedPod(
                    attachment, key, number.Value, Math.Min(request.MtuBytes, bridge.MtuBytes), [.. port.Addresses.Select(a => a.Address)], isHeld);
            }
        }
    }

    /// <summary>Whether <see cref="In"/> returns the same pods for two states. It compares only references.</summary>
    public static bool AreSameIn(NodeState one, NodeState other) => ReferenceEquals(one.Ports, other.Ports) && ReferenceEquals(one.Bridge, other.Bridge)
        && ReferenceEquals(one.Policies.Rules, other.Policies.Rules) && ReferenceEquals(one.Policies.Pods, other.Policies.Pods);
}
