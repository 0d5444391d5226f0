using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Policy;

/// <summary>Builds the result that lists the policies of a node's pods.</summary>
public static class PolicyResults
{
    /// <param name="counts">Null if no counters are available.</param>
    public static PoliciesResult Policies(
        TimestampedState at, PolicyCounts? counts, ImmutableArray<PolicyFaultEntry> faults, ImmutableArray<string> conditions)
    {
        var (state, sandboxes) = (at.State.Policies, new PodSandboxes(at.State));
        var closed = sandboxes.Deleted.Where(pod => pod == sandboxes.Newest(pod.Namespace, pod.Name)!.Request!.Pod)
            .Select(pod => state.PoliciesOf(pod, null)!);
        return new PoliciesResult(at.At, at.Node,
            [
                .. from named in state.Pods.Values.UnionBy(closed, pod => pod.Key)
                let port = sandboxes.Newest(named.Namespace, named.Name)
                let p = port is null ? named : state.PoliciesOf(port.Request!.Pod!, named.Network)!
                select new SelectedPodEntry(p.Namespace, p.Name, p.Network, p.AwaitsPolicies, p.IsIngressIsolated, p.IsEgressIsolated,
                    [.. p.Rules.Select(r => new AppliedRuleEntry(r.Rule, r.Port))])
                {
                    Created = port is null ? null : at.State.PodCreationOf(port),
                    Deleted = p.IsDeleted,
                    Detached = port is null,
                    IngressPolicies = p.IngressPolicies ?? [],
                    EgressPolicies = p.EgressPolicies ?? [],
                    IngressDropped = Dropped(p, PolicyDirection.Ingress)?.Packets,
                    IngressDroppedBytes = Dropped(p, PolicyDirection.Ingress)?.Bytes,
                    EgressDropped = Dropped(p, PolicyDirection.Egress)?.Packets,
                    EgressDroppedBytes = Dropped(p, PolicyDirection.Egress)?.Bytes,
                },
            ],
            [
                .. state.Rules.Values.Select(r => new PolicyRuleEntry(r.Id, r.Policy, r.Part, r.Direction, r.Tier, r.Order, r.Action, r.Network, r.Peers,
                    r.Ports, r.HasNamedPorts, counts?.Rules.GetValueOrDefault(r.Id).Packets, counts?.Rules.GetValueOrDefault(r.Id).Bytes)
                {
                    Domain = r.Domain,
                }),
            ],
            [.. state.Sets.Where(s => s.Key != ServiceSets.LoadBalancers || !s.Value.IsEmpty)
                .Select(s => new PeerSetEntry(ServiceSets.DisplayName(s.Key), [.. s.Value]))],
            faults, conditions, at.AsOf);

        PacketCount? Dropped(PodPolicies pod, PolicyDirection direction) =>
            counts?.Pods.TryGetValue(new PodDirection(pod.Key, direction), out var count) == true ? count : null;
    }

    public static PoliciesResult Policies(this HistoricalResults past) => Policies(past.Snapshot, null, [], []);
}

/// <summary>The Open vSwitch counters of policy flows since the flows were installed.</summary>
/// <param name="Rules">The packets that each rule has decided, by rule id.</param>
/// <param name="Pods">
/// The packets dropped by default deny, for pods that are isolated or whose policies are not known yet. Omits pods without flows on the bridge.
/// </param>
public sealed record PolicyCounts(IReadOnlyDictionary<uint, PacketCount> Rules, IReadOnlyDictionary<PodDirection, PacketCount> Pods);

/// <param name="Pod">As <see cref="PodPolicies.Key"/>.</param>
public readonly record struct PodDirection(string Pod, PolicyDirection Direction);

public readonly record struct PacketCount(long Packets, long Bytes)
{
    public static PacketCount operator +(PacketCount left, PacketCount right) => new(left.Packets + right.Packets, left.Bytes + right.Bytes);
}
