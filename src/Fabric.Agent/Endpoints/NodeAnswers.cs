using System.Collections.Immutable;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>The admin socket's answers, from facts alone.</summary>
public static class NodeAnswers
{
    public static StatusAnswer Status(NodeFacts facts, JournalAnswer journal)
    {
        var (identity, state) = (facts.Identity, facts.State);
        return new StatusAnswer(
            facts.At, identity.Node, identity.Uid, identity.Incarnation, identity.Version,
            Math.Round((facts.At - identity.StartedAt).TotalSeconds, 3),
            facts.Readiness.IsReady
                ? ReadinessAnswer.Yes
                : new ReadinessAnswer(false, facts.Readiness.Code, [facts.Readiness.Reason]),
            Conditions(facts),
            state.Bridge.Configured is { } b
                ? new BridgeAnswer(b.Bridge, b.DatapathType, Names.Of(b.Overlay), b.OverlayPort, b.Vni, b.MtuBytes, b.PipelineVersion)
                : null,
            state.PodCidrs,
            // The gateway has address 1 of the block (docs/architecture.md, node identity).
            [.. state.PodCidrs.Select(c => c.At(1))],
            new SwitchAnswer(facts.SwitchConnected, facts.SwitchVersion, facts.SwitchInStep),
            journal,
            state.Ports.Values.CountBy(p => Names.Of(p.Stage)).ToImmutableSortedDictionary(StringComparer.Ordinal),
            state.Tunnels.Count,
            facts.Programmed.Length,
            facts.ReconciledOrdering,
            state.Ordering,
            facts.MailboxDepth,
            facts.ActorsAlive,
            Cluster(facts.Cluster),
            facts.ActorRestarts,
            [.. facts.ActorsStopped.Select(a => a.StoppedBecause!)],
            facts.Remoting is { } remoting
                ? new RemotingAnswer($"{remoting.Address}", remoting.IsUp, remoting.Seat, remoting.Members.Length,
                    [.. remoting.Members.Where(m => !m.IsReachable).Select(m => m.Node)])
                : null,
            facts.Cluster?.Upgrade is { } upgrade
                ? new UpgradeAnswer(upgrade.Format, upgrade.IsFinal, upgrade.Lagging, upgrade.FinalAfter?.TotalSeconds, upgrade.FinalAt, upgrade.IsNewCluster)
                : null);
    }

    public static ActorsAnswer Actors(NodeFacts facts) => new(facts.At, facts.Identity.Node,
    [
        .. facts.Actors.Select(a => new ActorEntry(a.Path, a.StoppedBecause is not null ? "stopped" : a.IsAlive ? "alive" : "starting",
            a.Id, a.SequenceNr, a.MailboxDepth, a.Restarts, a.LastFailure is { } f ? new ActorFailure(f.At, f.Reason) : null, a.StoppedBecause)),
    ]);

    public static MembersAnswer Members(NodeFacts facts) => new(facts.At, facts.Identity.Node, Cluster(facts.Cluster),
    [
        .. (facts.Cluster is { } cluster ? PeerAnswers.Members(cluster.Members, cluster.Singleton) : [])
            .Select(m => m.IsFormer ? m : m with { Agent = Agent(m.Node, facts.Remoting) }),
    ]);

    public static NetworksAnswer Networks(NodeFacts facts) => new(facts.At, facts.Identity.Node, Cluster(facts.Cluster),
    [
        .. (facts.Cluster?.Networks ?? []).Select(n => new NetworkEntry(n.Name, n.Vni,
            [
                .. n.Subnets.Select(s => new SubnetEntry(s.Cidr, s.Gateway, s.Excluded, s.BlockPrefixLength,
                    n.Holdings.Values.Sum(h => h.Blocks.Count(b => s.Cidr.Contains(b))),
                    n.Resting.Keys.Count(b => b.PrefixLength == s.BlockPrefixLength && s.Cidr.Contains(b)),
                    n.Claims.Keys.Count(a => s.Cidr.Contains(a)),
                    (long)UInt128.Min(long.MaxValue, s.Blocks()))),
            ],
            [.. n.Nodes()], n.IsRouted)),
    ]);

    /// <param name="network">A virtual network that the node is in; null for the default one.</param>
    public static MeshAnswer Mesh(
        NodeFacts facts, IReadOnlyDictionary<NodeName, DateTimeOffset> since, NetworkEvent.NetworkJoined? network = null)
    {
        var mesh = PeerAnswers.Mesh(facts.Now, facts.Cluster?.Members ?? [], since, network,
            peer => facts.Paths.TryGetValue(peer, out var path) ? path.State ?? "starting" : null);
        return mesh with { Peers = [.. mesh.Peers.Select(peer => facts.PeerDetails.Aggregate(peer, (entry, add) => add(entry)))] };
    }

    private static ImmutableArray<string> Conditions(NodeFacts facts)
    {
        var conditions = ImmutableArray.CreateBuilder<string>();
        conditions.AddRange(facts.Cluster?.Stalls ?? []);
        conditions.AddRange(facts.Cluster?.Conditions ?? []);
        if (facts.Remoting?.Fault is { } alone)
            conditions.Add($"the other agents: {alone}");
        if (facts.UnderlayFault is { } fault)
            conditions.Add($"the underlay: {fault}");
        if (PeersOfOtherFamily(facts.State) is { Length: > 0 } peers)
        {
            conditions.Add($"there is no tunnel to {string.Join(", ", peers.Take(10))}{(peers.Length > 10 ? " …" : "")}: no underlay address of theirs is of an "
                + "IP family that this node's tunnel port carries (GRE on the kernel datapath carries one, IPv4 if there is one); set --underlay-address");
        }
        conditions.AddRange(facts.Refusals.Take(10).Select(refusal => refusal.ToString()));
        if (facts.Refusals.Length > 10)
            conditions.Add($"Open vSwitch refused flows of {facts.Refusals.Length - 10} more objects; the agent's log names them");
        if (facts.Tracker?.Fault is { } full)
            conditions.Add(full);
        if (facts.OthersRoutes is { } others)
            conditions.Add(others);
        conditions.AddRange(facts.Conditions);
        if (facts.State.Stranded is { IsEmpty: false } stranded)
        {
            conditions.Add($"{stranded.Length} attachments have addresses of a block that is no longer this node's and are not reached from "
                + $"other nodes: {string.Join(", ", stranded.Take(10))}{(stranded.Length > 10 ? " …" : "")}; delete their pods");
        }
        return conditions.ToImmutable();
    }

    private static NodeName[] PeersOfOtherFamily(NodeState state) => state.Bridge.Configured is { } bridge && TunnelPortShape.EndpointsOf(bridge) is var own
        ? [.. state.Tunnels.Values.Where(t => !t.Vteps.Any(vtep => own.Any(o => o.IsV6 == vtep.IsV6))).Select(t => t.Peer)]
        : [];

    private static AgentEntry? Agent(NodeName node, RemotingFacts? remoting) =>
        remoting?.Members.FirstOrDefault(m => m.Node == node.Value) is { } seen
            ? new AgentEntry(seen.Status, seen.Seat, seen.IsControl, seen.UnreachableFrom, seen.Since)
            : null;

    public static ClusterAnswer? Cluster(ClusterFacts? c) =>
        c is null ? null : new ClusterAnswer(c.Store, c.Reachable, c.LastContact, c.Singleton);
}
