using Fabric.Agent.Endpoints;
using Fabric.Messages;
using Prometheus;

namespace Fabric.Policy.Agent;

/// <summary>The metrics of network policies.</summary>
/// <param name="follower">Null if policies are off.</param>
internal sealed class PolicyMetrics(NodeReader reader, PolicyStatistics? statistics = null, PolicyFollower? follower = null) : IMetricSource
{
    /// <summary>The counters at the last call. A pod's default-deny counter has rule 0, and a Deny rule's counter has an empty pod name.</summary>
    private Dictionary<(uint Rule, PodDirection Pod), long>? _dropped;

    public static Histogram ChangeSeconds(NodeMetrics metrics) => metrics.Histogram("fabric_policy_change_seconds",
        "Time from a policy change in the Kubernetes API to Open vSwitch's confirmation of its flows.",
        0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30);

    public async Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var policies = status.State.Policies;
        // "Closed" pods are isolated because the policies that select them are not known yet.
        var closed = policies.Pods.Values.Count(p => p.AwaitsPolicies);
        ChangeSeconds(metrics).Publish();
        metrics.Set("fabric_policy_pods", "Pods of this node that policies select, or that are closed (isolated) until their policies are known.", "state",
            [("selected", policies.Pods.Count - closed), ("closed", closed)]);
        metrics.Set("fabric_policy_rules", "Policy rules that apply to pods of this node.", policies.Rules.Count);
        metrics.Set("fabric_policy_sets", "Address sets that this node's policy rules refer to.", policies.Sets.Count);
        metrics.Set("fabric_policy_peers", "Addresses in the address sets of this node's policy rules.", policies.Sets.Values.Sum(s => s.Count));
        var followerStatus = await reader.OnLoopAsync(() => Task.FromResult(follower?.GetStatus()), cancellationToken);
        metrics.Set("fabric_policy_watches_pods", "1 if this agent watches all pods of the cluster, for itself or for other agents.",
            followerStatus?.WatchesPods == true);
        metrics.Set("fabric_policy_faults", "Fields of the cluster's policies that are invalid or not supported.", followerStatus?.Faults.Length ?? 0);
        if (statistics is not null
            && await reader.OnLoopAsync(() => statistics.CountAsync(status.State, onlyDrops: true, cancellationToken), cancellationToken) is { } counts)
            CountDrops(metrics, policies, counts);
    }

    /// <summary>Adds the drops since the last call. Open vSwitch counts by flow, and a recreated flow begins at 0.</summary>
    public void CountDrops(NodeMetrics metrics, PolicyState policies, PolicyCounts counts)
    {
        var drops = metrics.Counter("fabric_policy_dropped_packets_total", "Packets that policies have dropped: no rule allows them, or one denies them.", "direction");
        var dropped = counts.Pods.ToDictionary(p => (0u, p.Key), p => p.Value.Packets);
        foreach (var (id, count) in counts.Rules)
        {
            if (policies.Rules.GetValueOrDefault(id) is { Action: PolicyAction.Deny } rule)
                dropped[(id, new PodDirection("", rule.Direction))] = count.Packets;
        }
        var before = _dropped ?? dropped;
        _dropped = dropped;
        foreach (var direction in Enum.GetValues<PolicyDirection>())
        {
            drops.WithLabels(EnumNames.Of(direction)).Inc(dropped.Where(d => d.Key.Item2.Direction == direction)
                .Sum(d => before.GetValueOrDefault(d.Key) is var last && last <= d.Value ? d.Value - last : d.Value));
        }
    }
}
