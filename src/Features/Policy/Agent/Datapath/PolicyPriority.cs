using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.Policy.Agent;

/// <summary>The flow priorities of network policies, by table.</summary>
internal static class PolicyPriority
{
    public static class ConntrackState
    {
        public const ushort MidStream = 200;
    }

    /// <summary>For packets of established TCP connections that conntrack has lost.</summary>
    public static class MidStream
    {
        public const ushort FromServer = 300;
        public const ushort ToServer = 200;
        public const ushort ToClient = 100;
    }

    /// <summary>The three ingress and three egress tables.</summary>
    /// <remarks>ClusterNetworkPolicy rules count down from <see cref="OrderedRuleMax"/>, and NetworkPolicy rules up from <see cref="RuleBase"/>.</remarks>
    public static class Rules
    {
        /// <summary>Marks a node's address for the rules with the peer <c>outside</c>, and searches the table again.</summary>
        public const ushort MarkNode = 65_530;

        /// <summary>Marks the IP blocks that except the peer, and searches the table again.</summary>
        public const ushort MarkExceptions = 65_520;

        /// <summary>The Deny rules of TrafficPolicies count down from here, to <see cref="DenyRuleMin"/>.</summary>
        public const ushort DenyRuleMax = 65_500;
        public const ushort DenyRuleMin = 65_001;

        public const ushort OwnNode = 65_000;
        public const ushort PoliciesPending = 64_000;
        public const ushort HostTranslated = 63_000;
        public const ushort AnyPeerOnPort = 62_001;
        public const ushort Isolated = 62_000;
        public const ushort AnyPeerAnyPort = 62_000;
        public const ushort OrderedRuleMax = 60_000;
        public const ushort ConjunctionVerdict = 60_000;
        public const ushort DomainRuleBase = 59_200;
        public const ushort RuleBase = 100;

        /// <summary>Resubmits a packet that no rule matched. Overlapping rules are looked up in separate rounds.</summary>
        public const ushort NextRound = 1;
    }

    /// <summary>An exception's priority is its prefix length.</summary>
    public static class PolicyException
    {
        public const ushort Shortest = 1, Longest = 128;
    }

    public static class DropShare
    {
        public const ushort Sender = 200;
        public const ushort Receiver = 100;
    }

    public static class Commit
    {
        /// <summary>Below all flows that commit.</summary>
        public const ushort Fragment = 50;
    }

    public static class Output
    {
        public const ushort InvalidFragment = 400;
    }

    internal static Reservations PolicyPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.ConntrackState, ConntrackState.MidStream)
        .Priorities(PipelineTable.MidStream, MidStream.FromServer, MidStream.ToServer, MidStream.ToClient)
        .PriorityRange(PipelineTable.EgressAdmin, Rules.NextRound, Rules.OwnNode)
        .PriorityRange(PipelineTable.EgressPolicy, Rules.NextRound, Rules.MarkNode)
        .PriorityRange(PipelineTable.EgressDefault, Rules.NextRound, Rules.OwnNode)
        .PriorityRange(PipelineTable.IngressAdmin, Rules.NextRound, Rules.OwnNode)
        .PriorityRange(PipelineTable.IngressPolicy, Rules.NextRound, Rules.MarkNode)
        .Priorities(PolicyLayout.DropShareTable, DropShare.Sender, DropShare.Receiver)
        .PriorityRange(PolicyLayout.ExceptionTable, PolicyException.Shortest, PolicyException.Longest)
        .PriorityRange(PipelineTable.IngressDefault, Rules.NextRound, Rules.OwnNode)
        .Priorities(PipelineTable.Commit, Commit.Fragment)
        .Priorities(PipelineTable.Output, Output.InvalidFragment);
}
