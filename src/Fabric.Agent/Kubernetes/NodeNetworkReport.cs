using System.Collections.Immutable;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Kubernetes;

namespace Fabric.Agent.Kubernetes;

/// <summary>Builds the status of a node's NodeNetwork from a snapshot of the node. Pure.</summary>
public static class NodeNetworkReport
{
    /// <param name="previous">The last status; null at first. Conditions that have not changed keep their times from it.</param>
    public static NodeNetworkStatus Of(AgentStatus agent, NodeParameters node, NodeNetworkStatus? previous)
    {
        ImmutableArray<MemberView> peers =
            [.. (agent.Cluster?.Members ?? []).Where(m => !m.IsFormer && m.Node != node.Options.NodeName)];
        var failing = peers.Select(p => Failure(p, agent)).OfType<FailingPeer>().ToList();
        int Count(MemberState state) => peers.Count(p => p.State == state);
        return new NodeNetworkStatus(
            [.. agent.State.PodCidrs.Select(c => c.ToString())],
            [.. node.Vteps.Select(v => v.ToString())],
            node.Options.Overlay.ToString().ToLowerInvariant(),
            agent.State.Bridge.Configured?.DirectMtuBytes ?? node.MtuBytes,
            agent.State.Ports.Count,
            node.Version,
            new PeerCounts(Count(MemberState.Up), Count(MemberState.Leaving), Count(MemberState.Joining), Count(MemberState.Unreachable),
                Count(MemberState.Down), failing.Count),
            [.. failing.Take(NodeNetworkStatus.MaxFailingPeers)],
            [
                .. ((ObjectCondition[])
                    [ReadyCondition(agent, previous), StoreCondition(agent, previous), .. AgentsCondition(agent, previous),
                        .. agent.ObjectConditions.Select(c => Condition(c.Type, c.IsTrue ? "True" : "False", c.Reason, c.Message, agent.At, previous)),
                        .. ConntrackCondition(agent, previous), .. RefusalCondition(agent, previous)])
                    .Select(c => c with { Message = KubectlCommands.Rewrite(c.Message!, node.Options.NodeName) }),
            ],
            agent.At);
    }

    /// <summary>Whether both are equal, apart from the time of the update.</summary>
    public static bool AreEquivalent(NodeNetworkStatus a, NodeNetworkStatus b) =>
        a.PodCIDRs.SequenceEqual(b.PodCIDRs) && a.Vteps.SequenceEqual(b.Vteps) && a.FailingPeers.SequenceEqual(b.FailingPeers)
        && a.Conditions.SequenceEqual(b.Conditions)
        && a == b with
        {
            PodCIDRs = a.PodCIDRs, Vteps = a.Vteps, FailingPeers = a.FailingPeers, Conditions = a.Conditions, LastUpdated = a.LastUpdated,
        };

    private static FailingPeer? Failure(MemberView peer, AgentStatus agent)
    {
        var vtep = peer.UnderlayAddresses.IsDefaultOrEmpty ? null : peer.UnderlayAddresses[0].ToString();
        if (peer.State is MemberState.Unreachable or MemberState.Down)
            return new FailingPeer(peer.Node.Value, vtep, $"{peer.State.ToString().ToLowerInvariant()}: {peer.Reason}", TruncateToSeconds(peer.Since));
        return agent.Paths.GetValueOrDefault(peer.Node) is { State: "down" } path
            ? new FailingPeer(peer.Node.Value, vtep, $"the path is down: {path.Diagnostic ?? "no BFD packets are received"}", null)
            : null;
    }

    private static ObjectCondition ReadyCondition(AgentStatus agent, NodeNetworkStatus? previous) => agent.Readiness.IsReady
        ? Condition("Ready", "True", "PodsAttach", "pods can be attached", agent.At, previous)
        : Condition("Ready", "False", agent.Readiness.IsPoolExhausted ? "AddressesExhausted" : "NotReady", agent.Readiness.Reason, agent.At, previous);

    private static ObjectCondition StoreCondition(AgentStatus agent, NodeNetworkStatus? previous) => agent.Cluster switch
    {
        { Reachable: true, StallReasons.IsEmpty: false } stalled =>
            Condition("ClusterStore", "False", "NewerEvents", string.Join("; ", stalled.StallReasons), agent.At, previous),
        { Reachable: true, Conditions.IsEmpty: false } faulty =>
            Condition("ClusterStore", "True", "Conditions", string.Join("; ", faulty.Conditions), agent.At, previous),
        { Reachable: true } => Condition("ClusterStore", "True", "Reachable", "the cluster's store answers", agent.At, previous),
        var lost => Condition("ClusterStore", "False", "Unreachable",
            lost is null or { Conditions.IsEmpty: true } ? "the cluster's store does not answer" : string.Join("; ", lost.Conditions), agent.At, previous),
    };

    private static ObjectCondition[] AgentsCondition(AgentStatus agent, NodeNetworkStatus? previous)
    {
        const string Type = "AgentsReachable";
        return agent.Remoting switch
        {
            null => [],
            { Unreachable: [_, ..] nodes, Fault: var cause } =>
                [Condition(Type, "False", "Unreachable", cause ?? RemotingFault.NoAnswerFrom(nodes), agent.At, previous)],
            { Fault: { } fault } => [Condition(Type, "False", "NotJoined", fault, agent.At, previous)],
            { IsUp: true } => [Condition(Type, "True", "Joined", "this agent is a member of the cluster of agents", agent.At, previous)],
            { IsReachable: true } => [Condition(Type, "True", "Connected", "this agent is a client of the cluster of agents", agent.At, previous)],
            _ => [Condition(Type, "Unknown", "Joining", "this agent is joining the cluster of agents", agent.At, previous)],
        };
    }

    /// <summary>Reports a full or nearly full conntrack table. It is named after the Node conditions for memory and disk pressure.</summary>
    private static ObjectCondition[] ConntrackCondition(AgentStatus agent, NodeNetworkStatus? previous) => agent.Conntrack is { Fault: { } fault } load
        ? [Condition("ConnectionPressure", "True", load.IsFull ? "TrackerFull" : "TrackerNearlyFull", fault, agent.At, previous)] : [];

    private static ObjectCondition[] RefusalCondition(AgentStatus agent, NodeNetworkStatus? previous) => agent.Refusals is [var first, .. var more]
        ? [Condition("FlowsRefused", "True", "Refused", $"{first}{(more.IsEmpty ? "" : $"; also refused: flows of {more.Length} more objects")}",
            agent.At, previous)]
        : [];

    private static ObjectCondition Condition(
        string type, string status, string reason, string message, DateTimeOffset at, NodeNetworkStatus? previous)
    {
        var last = previous?.Conditions.FirstOrDefault(c => c.Type == type);
        return new ObjectCondition(type, status, reason, message, last?.Status == status ? last.LastTransitionTime : TruncateToSeconds(at));
    }

    // The API returns whole seconds. Truncate the fraction, so that a time that was read compares equal.
    private static DateTimeOffset TruncateToSeconds(DateTimeOffset at) => DateTimeOffset.FromUnixTimeSeconds(at.ToUnixTimeSeconds());
}
