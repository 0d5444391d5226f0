using System.Collections.Immutable;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>Builds the admin socket's responses from status data alone.</summary>
public static class NodeResults
{
    public static StatusResult Status(AgentStatus status, JournalRangeInfo journal)
    {
        var (identity, state) = (status.Identity, status.State);
        return new StatusResult(
            status.At, identity.Node, identity.Uid, status.Cluster?.Incarnation ?? identity.Incarnation, identity.Version,
            Math.Round((status.At - identity.StartedAt).TotalSeconds, 3),
            status.Readiness.IsReady
                ? ReadinessInfo.Ok
                : new ReadinessInfo(false, status.Readiness.Code, [status.Readiness.Reason]),
            Conditions(status),
            state.Bridge.Configured is { } b
                ? new BridgeInfo(b.Bridge, b.DatapathType, EnumNames.Of(b.Overlay), b.OverlayPort, b.Vni, b.MtuBytes, b.PipelineVersion)
                : null,
            state.PodCidrs,
            // The gateway has address 1 of the block (docs/reference/pod-network.md).
            [.. state.PodCidrs.Select(c => c.At(1))],
            new OvsSessionInfo(status.SwitchConnected, status.SwitchVersion, status.SwitchInSync),
            journal,
            state.Ports.Values.CountBy(p => EnumNames.Of(p.Stage)).ToImmutableSortedDictionary(StringComparer.Ordinal),
            state.Tunnels.Count,
            status.ProgrammedFlows.Length,
            status.ReconciledOrdering,
            state.Ordering,
            status.MailboxDepth,
            status.ActorsAlive,
            Cluster(status.Cluster),
            status.ActorRestarts,
            [.. status.ActorsStopped.Select(a => a.StopReason!)],
            status.Remoting is { } remoting
                ? new RemotingInfo($"{remoting.Address}", remoting.IsUp, remoting.MemberSlot, remoting.Members.Length, remoting.Unreachable)
                : null,
            status.Cluster?.Upgrade is { } upgrade
                ? new UpgradeInfo(upgrade.Format, upgrade.IsFinal, upgrade.Lagging, upgrade.FinalAfter?.TotalSeconds, upgrade.FinalAt)
                : null);
    }

    public static ActorsResult Actors(AgentStatus status) => new(status.At, status.Identity.Node,
    [
        .. status.Actors.Select(a => new ActorEntry(a.Path, a.StopReason is not null ? "stopped" : a.IsAlive ? "alive" : "starting",
            a.Id, a.SequenceNr, a.MailboxDepth, a.Restarts, a.LastFailure is { } f ? new ActorFailure(f.At, f.Reason) : null, a.StopReason)),
    ]);

    public static MembersResult Members(AgentStatus status) => new(status.At, status.Identity.Node, Cluster(status.Cluster),
    [
        .. (status.Cluster is { } cluster ? PeerResults.Members(cluster.Members, cluster.Leader) : [])
            .Select(m => m.IsFormer ? m : m with { Agent = Agent(m.Node, status.Remoting) }),
    ]);

    public static NetworksResult Networks(AgentStatus status) => new(status.At, status.Identity.Node, Cluster(status.Cluster),
    [
        .. (status.Cluster?.Networks ?? []).Select(n => new NetworkEntry(n.Name, n.Vni,
            [
                .. n.Subnets.Select(s => new SubnetEntry(s.Cidr, s.Gateway, s.Excluded, s.BlockPrefixLength,
                    n.Allocations.Values.Sum(h => h.Blocks.Count(b => s.Cidr.Contains(b))),
                    n.Quarantined.Keys.Count(b => b.PrefixLength == s.BlockPrefixLength && s.Cidr.Contains(b)),
                    n.Claims.Keys.Count(a => s.Cidr.Contains(a)),
                    (long)UInt128.Min(long.MaxValue, s.BlockCount()))),
            ],
            [.. n.Nodes()], n.IsRouted)),
    ]);

    /// <param name="network">A virtual network that the node is in; null for the default one.</param>
    public static MeshResult Mesh(
        AgentStatus status, IReadOnlyDictionary<NodeName, DateTimeOffset> since, NetworkEvent.NetworkJoined? network = null)
    {
        var mesh = PeerResults.Mesh(status.CurrentState, status.Cluster?.Members ?? [], since, network,
            peer => status.Paths.TryGetValue(peer, out var path) ? path.State ?? "starting" : null);
        return mesh with { Peers = [.. mesh.Peers.Select(peer => status.PeerDetails.Aggregate(peer, (entry, add) => add(entry)))] };
    }

    private static ImmutableArray<string> Conditions(AgentStatus status)
    {
        var conditions = ImmutableArray.CreateBuilder<string>();
        conditions.AddRange(status.Cluster?.StallReasons ?? []);
        conditions.AddRange(status.Cluster?.Conditions ?? []);
        if (status.Remoting?.Fault is { } remotingFault)
            conditions.Add($"connections to other agents: {remotingFault}");
        if (status.UnderlayFault is { } fault)
            conditions.Add($"the underlay: {fault}");
        if (PeersOfOtherFamily(status.State) is { Length: > 0 } peers)
        {
            conditions.Add($"there is no tunnel to {string.Join(", ", peers.Take(10))}{(peers.Length > 10 ? " …" : "")}: they have no underlay address of an "
                + "IP family that this node's tunnel port carries (GRE on the kernel datapath carries one, IPv4 if there is one); set --underlay-address");
        }
        conditions.AddRange(status.Refusals.Take(10).Select(refusal => refusal.ToString()));
        if (status.Refusals.Length > 10)
            conditions.Add($"Open vSwitch refused flows of {status.Refusals.Length - 10} more objects; the agent's log names them");
        if (status.Conntrack?.Fault is { } conntrackFault)
            conditions.Add(conntrackFault);
        if (status.ForeignRoutesWarning is { } routesWarning)
            conditions.Add(routesWarning);
        conditions.AddRange(status.Conditions);
        if (status.State.StrandedAttachments is { IsEmpty: false } stranded)
        {
            conditions.Add("other nodes can't reach these attachments, whose addresses are in a pod CIDR that this node no longer owns "
                + $"({stranded.Length} in all): {string.Join(", ", stranded.Take(10))}{(stranded.Length > 10 ? " …" : "")}; delete their pods");
        }
        return conditions.ToImmutable();
    }

    private static NodeName[] PeersOfOtherFamily(NodeState state) =>
        state.Bridge.Configured is { } bridge && TunnelPortSpec.EndpointsOf(bridge) is var endpoints
            ? [.. state.Tunnels.Values.Where(t => !t.Vteps.Any(vtep => endpoints.Any(o => o.IsV6 == vtep.IsV6))).Select(t => t.Peer)]
            : [];

    private static AgentEntry? Agent(NodeName node, RemotingStatus? remoting) =>
        remoting?.WaitingToRejoin.Concat(remoting.Members).FirstOrDefault(m => m.Node == node.Value) is { } agent
            ? new AgentEntry(agent.Status, agent.Slot, agent.IsControl, agent.UnreachableFrom, agent.Since)
            : null;

    public static ClusterStoreInfo? Cluster(ClusterStatus? c) =>
        c is null ? null : new ClusterStoreInfo(c.Store, c.Reachable, c.LastContact, c.Leader);
}
