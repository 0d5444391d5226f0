using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>The metrics for the state of the node and its cluster.</summary>
public sealed class StateMetrics : IMetricSource
{
    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var state = status.State;
        metrics.Set("fabric_ports", "Pod interfaces by stage.", "stage", CountBy(state.Ports.Values.Select(p => p.Stage), PortStage.Absent));
        metrics.Set("fabric_pool_addresses", "Addresses of each pool by state: used, free, or resting (quarantined).", ["pool", "state"],
            PortResults.Ips(status.CurrentState, ImmutableDictionary<AttachmentId, PortTimes>.Empty).Pools.SelectMany(p =>
                new (string[], double)[] { ([p.Pool.Key, "used"], p.Used), ([p.Pool.Key, "free"], p.Free), ([p.Pool.Key, "resting"], p.Quarantined) }));
        metrics.Set("fabric_pool_can_grow", "1 if the pool of a virtual network can get another block, 0 if not. Also 1 for a pod CIDR that can overflow.",
            "pool", GrowthOfPools(status).Concat(status.ExtensiblePools.Select(pool => (pool.Key, 1.0))));
        metrics.Set("fabric_flows_programmed", "Flows that Open vSwitch has confirmed.", status.ProgrammedFlows.Length);
        metrics.Set("fabric_reconcile_lag_events", "Journal events that are not applied to ports and flows yet.",
            Math.Max(0, state.Ordering - status.ReconciledOrdering));
        metrics.Set("fabric_switch_connected", "1 while the session with Open vSwitch is up.", status.SwitchConnected);
        metrics.Set("fabric_mailbox_depth_max", "The length of the longest message queue of any entity actor.", status.MailboxDepth);
        metrics.Set("fabric_actors", "The entities' actors: alive, or stopped and taking no commands.", "state",
            [("alive", status.ActorsAlive), ("stopped", status.ActorsStopped.Count())]);
        metrics.Set("fabric_peers", "Peers that packets are tunnelled to.", state.Tunnels.Count);
        metrics.Set("fabric_peer_path_up", "1 if BFD on the path to the peer is up, 0 if not; nothing where BFD is off.", "peer",
            status.Paths.Values.Select(p => (p.Peer.Value, p.IsUp ? 1.0 : 0.0)));
        metrics.Set("fabric_attachments_stranded", "Attachments with addresses of a block that is no longer this node's.", state.StrandedAttachments.Length);
        var zones = (status.Conntrack?.Limits ?? []).Select(l => (Name: l.Zone?.ToString(CultureInfo.InvariantCulture) ?? "all", Limit: l)).ToList();
        metrics.Set("fabric_conntrack_entries", "Connections that count for a conntrack limit, by zone.", "zone", zones.Select(z => (z.Name, (double)z.Limit.Tracked)));
        metrics.Set("fabric_conntrack_entries_limit", "The conntrack limit, by zone.", "zone", zones.Select(z => (z.Name, (double)z.Limit.Most)));
        if (status.Cluster is { } cluster)
            Collect(metrics, cluster);
        if (status.Remoting is { } remoting)
            Collect(metrics, remoting);
        return Task.CompletedTask;
    }

    private static IEnumerable<(string, double)> GrowthOfPools(AgentStatus status)
    {
        var canAllocate = status.Cluster is { Reachable: true };
        return
            from network in status.Cluster?.Networks ?? []
            where status.State.Networks.ContainsKey(network.Name)
            from isV6 in network.Subnets.Select(subnet => subnet.Cidr.IsV6).Distinct()
            select (AddressPool.Id(network.Name.Value, isV6).Key, canAllocate && network.HasFreeBlock(status.Identity.Uid, isV6) ? 1.0 : 0.0);
    }

    private static void Collect(NodeMetrics metrics, ClusterStatus cluster)
    {
        metrics.Set("fabric_members", "The cluster's members by state.", "state",
            CountBy(cluster.Members.Where(m => !m.IsFormer).Select(m => m.State), MemberState.Removed));
        metrics.Set("fabric_singleton_holder", "1 if the cluster's singletons run on this node.", cluster.IsLeader);
        metrics.Set("fabric_pod_cidr_blocks", "Pod CIDRs of each cluster CIDR by state: total, assigned, or resting (quarantined).", ["cluster_cidr", "state"],
            cluster.ClusterCidrs.SelectMany(c => new (string[], double)[]
            {
                ([$"{c.Range.Cidr}", "total"], c.Blocks), ([$"{c.Range.Cidr}", "assigned"], c.Assigned), ([$"{c.Range.Cidr}", "resting"], c.Quarantined),
            }));
        metrics.Set("fabric_cluster_streams_stalled", "Cluster streams with events that this version can't read.", cluster.StallReasons.Length);
    }

    private static void Collect(NodeMetrics metrics, RemotingStatus remoting)
    {
        var reachable = remoting.Members.Count(m => m.IsReachable);
        metrics.Set("fabric_agents", "The agents of the Akka cluster, as this one sees them: reachable or not.", "state",
            [("reachable", reachable), ("unreachable", remoting.Members.Length - reachable + remoting.WaitingToRejoin.Length)]);
        var refusals = metrics.Counter("fabric_remoting_refusals_total", "Connections to the agent's cluster port that were refused.", "reason");
        foreach (var (reason, count) in remoting.Refusals)
            refusals.WithLabels(JsonNamingPolicy.SnakeCaseLower.ConvertName($"{reason}")).IncTo(count);
    }

    private static IEnumerable<(string, double)> CountBy<T>(IEnumerable<T> values, T except)
        where T : struct, Enum
    {
        var counts = values.CountBy(v => v).ToDictionary();
        return Enum.GetValues<T>().Except([except]).Select(v => (v.ToString().ToLowerInvariant(), (double)counts.GetValueOrDefault(v)));
    }
}
