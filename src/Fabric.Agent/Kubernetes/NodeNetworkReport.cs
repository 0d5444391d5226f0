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
    /// <param name="before">The last status; null at first. Conditions that have not changed keep their times from it.</param>
    public static NodeNetworkStatus Of(AgentStatus facts, NodeParameters node, NodeNetworkStatus? before)
    {
        ImmutableArray<MemberView> peers =
            [.. (facts.Cluster?.Members ?? []).Where(m => !m.IsFormer && m.Node != node.Options.NodeName)];
        var failing = peers.Select(p => Failure(p, facts)).OfType<FailingPeer>().ToList();
        int Count(MemberState state) => peers.Count(p => p.State == state);
        return new NodeNetworkStatus(
            [.. facts.State.PodCidrs.Select(c => c.ToString())],
            [.. node.Vteps.Select(v => v.ToString())],
            node.Options.Overlay.ToString().ToLowerInvariant(),
            facts.State.Bridge.Configured?.DirectMtuBytes ?? node.MtuBytes,
            facts.State.Ports.Count,
            node.Version,
            new PeerCounts(Count(MemberState.Up), Count(MemberState.Leaving), Count(MemberState.Joining), Count(MemberState.Unreachable),
                Count(MemberState.Down), failing.Count),
            [.. failing.Take(NodeNetworkStatus.MaxFailingPeers)],
            [
                .. ((ObjectCondition[])
                    [Ready(facts, before), Store(facts, before), .. Agents(facts, before),
                        .. facts.ObjectConditions.Select(c => Condition(c.Type, c.IsTrue ? "True" : "False", c.Reason, c.Message, facts.At, before)),
                        .. ConntrackCondition(facts, before), .. Refused(facts, before)])
                    .Select(c => c with { Message = KubectlCommands.In(c.Message!, node.Options.NodeName) }),
            ],
            facts.At);
    }

    /// <summary>Whether both are equal, apart from the time of the update.</summary>
    public static bool SaysTheSame(NodeNetworkStatus a, NodeNetworkStatus b) =>
        a.PodCIDRs.SequenceEqual(b.PodCIDRs) && a.Vteps.SequenceEqual(b.Vteps) && a.FailingPeers.SequenceEqual(b.FailingPeers)
        && a.Conditions.SequenceEqual(b.Conditions)
        && a == b with
        {
            PodCIDRs = a.PodCIDRs, Vteps = a.Vteps, FailingPeers = a.FailingPeers, Conditions = a.Conditions, LastUpdated = a.LastUpdated,
        };

    private static FailingPeer? Failure(MemberView peer, AgentStatus facts)
    {
        var vtep = peer.UnderlayAddresses.IsDefaultOrEmpty ? null : peer.UnderlayAddresses[0].ToString();
        if (peer.State is MemberState.Unreachable or MemberState.Down)
            return new FailingPeer(peer.Node.Value, vtep, $"{peer.State.ToString().ToLowerInvariant()}: {peer.Reason}", TruncateToSeconds(peer.Since));
        return facts.Paths.GetValueOrDefault(peer.Node) is { State: "down" } path
            ? new FailingPeer(peer.Node.Value, vtep, $"the path is down: {path.Diagnostic ?? "no BFD packets are received"}", null)
            : null;
    }

    private static ObjectCondition Ready(AgentStatus facts, NodeNetworkStatus? before) => facts.Readiness.IsReady
        ? Condition("Ready", "True", "PodsAttach", "pods can be attached", facts.At, before)
        : Condition("Ready", "False", facts.Readiness.IsFull ? "AddressesExhausted" : "NotReady", facts.Readiness.Reason, facts.At, before);

    private static ObjectCondition Store(AgentStatus facts, NodeNetworkStatus? before) => facts.Cluster switch
    {
        { Reachable: true, Stalls.IsEmpty: false } stalled =>
            Condition("ClusterStore", "False", "NewerEvents", string.Join("; ", stalled.Stalls), facts.At, before),
        { Reachable: true, Conditions.IsEmpty: false } faulty =>
            Condition("ClusterStore", "True", "Conditions", string.Join("; ", faulty.Conditions), facts.At, before),
        { Reachable: true } => Condition("ClusterStore", "True", "Reachable", "the cluster's store answers", facts.At, before),
        var lost => Condition("ClusterStore", "False", "Unreachable",
            lost is null or { Conditions.IsEmpty: true } ? "the cluster's store does not answer" : string.Join("; ", lost.Conditions), facts.At, before),
    };

    private static ObjectCondition[] Agents(AgentStatus facts, NodeNetworkStatus? before)
    {
        const string Type = "AgentsReachable";
        return facts.Remoting switch
        {
            null => [],
            { Unreachable: [_, ..] nodes, Fault: var cause } =>
                [Condition(Type, "False", "Unreachable", cause ?? RemotingFault.NoAnswerFrom(nodes), facts.At, before)],
            { Fault: { } fault } => [Condition(Type, "False", "NotJoined", fault, facts.At, before)],
            { IsUp: true } => [Condition(Type, "True", "Joined", "this agent is a member of the cluster of agents", facts.At, before)],
            { IsHeard: true } => [Condition(Type, "True", "Connected", "this agent is a client of the cluster of agents", facts.At, before)],
            _ => [Condition(Type, "Unknown", "Joining", "this agent is joining the cluster of agents", facts.At, before)],
        };
    }

    /// <summary>Named after the Node conditions for memory and disk pressure.</summary>
    private static ObjectCondition[] ConntrackCondition(AgentStatus facts, NodeNetworkStatus? before) => facts.Conntrack is { Fault: { } fault } load
        ? [Condition("ConnectionPressure", "True", load.IsFull ? "TrackerFull" : "TrackerNearlyFull", fault, facts.At, before)] : [];

    private static ObjectCondition[] Refused(AgentStatus facts, NodeNetworkStatus? before) => facts.Refusals is [var first, .. var more]
        ? [Condition("FlowsRefused", "True", "Refused", $"{first}{(more.IsEmpty ? "" : $"; and of {more.Length} more objects")}", facts.At, before)]
        : [];

    private static ObjectCondition Condition(
        string type, string status, string reason, string message, DateTimeOffset at, NodeNetworkStatus? before)
    {
        var last = before?.Conditions.FirstOrDefault(c => c.Type == type);
        return new ObjectCondition(type, status, reason, message, last?.Status == status ? last.LastTransitionTime : TruncateToSeconds(at));
    }

    // The API returns whole seconds. Truncate the fraction, so that a time that was read compares equal.
    private static DateTimeOffset TruncateToSeconds(DateTimeOffset at) => DateTimeOffset.FromUnixTimeSeconds(at.ToUnixTimeSeconds());
}
