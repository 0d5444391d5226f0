using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>The stream <c>membership/CLUSTER</c>: each node's state, why, and since when.</summary>
/// <remarks>A node's incarnation is a number that grows with each start of its agent.</remarks>
public abstract record MembershipEvent : IEvent
{
    private MembershipEvent()
    {
    }

    public abstract string Describe();

    public abstract NodeName Node { get; init; }

    /// <summary>A node's lease was seen for the first time under this uid, or after its removal.</summary>
    /// <param name="EventLevel">The highest event format that the node can read (<see cref="EventCatalog.Level"/>).</param>
    /// <param name="ObjectUid">The uid of the Node object; null without Kubernetes.</param>
    public sealed record MemberJoining(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, long Incarnation,
        ImmutableArray<IpAddress> UnderlayAddresses,
        ImmutableArray<IpAddress> Vteps, [property: Redact(Sensitive.Identifier)] string Version, int EventLevel, DateTimeOffset Since,
            [property: Redact(Sensitive.Uid)] string? ObjectUid = null) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() =>
            $"node {Node} is joining: incarnation {Incarnation}, underlay {string.Join(", ", UnderlayAddresses)}, version {Version}";
    }

    /// <summary>The same node under a higher incarnation: its agent has restarted, perhaps with other addresses or version.</summary>
    /// <param name="ObjectUid">The uid of the Node object; null without Kubernetes.</param>
    public sealed record MemberRestarted(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, long Incarnation,
        ImmutableArray<IpAddress> UnderlayAddresses,
        ImmutableArray<IpAddress> Vteps, [property: Redact(Sensitive.Identifier)] string Version, int EventLevel, DateTimeOffset Since,
            [property: Redact(Sensitive.Uid)] string? ObjectUid = null) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() =>
            $"node {Node} restarted: incarnation {Incarnation}, underlay {string.Join(", ", UnderlayAddresses)}, version {Version}";
    }

    public sealed record MemberUp(NodeName Node, long Incarnation, string Reason, DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"node {Node} is up: {Reason}";
    }

    /// <summary>The node's lease expired. Traffic is still forwarded to the node, because its datapath works without the agent.</summary>
    public sealed record MemberUnreachable(NodeName Node, long Incarnation, string Reason, DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"node {Node} is unreachable: {Reason}";
    }

    /// <summary>The node's agent is stopping, or the node has been drained. Its pods stay reachable.</summary>
    public sealed record MemberLeaving(NodeName Node, long Incarnation, string Reason, DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"node {Node} is leaving: {Reason}";
    }

    /// <summary>The node's agent has shut down gracefully, or another node has taken its name. Traffic is still forwarded to its pods.</summary>
    public sealed record MemberDown(NodeName Node, long Incarnation, string Reason, DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"node {Node} is down: {Reason}";
    }

    /// <summary>From now on the node takes no new pods (<paramref name="IsDrained"/>), or takes them again.</summary>
    public sealed record MemberDrained(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, bool IsDrained, string Reason, DateTimeOffset Since)
        : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"node {Node} is {(IsDrained ? "" : "no longer ")}drained: {Reason}";
    }

    /// <summary>
    /// The uid is no longer a member, and nothing is forwarded to it. It can join again only with a higher incarnation, which its agent takes after
    /// learning of the removal.
    /// </summary>
    /// <param name="FreesCidrs">Whether the node is confirmed to have no pods left. Only then are its CIDRs released.</param>
    public sealed record MemberRemoved(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, long Incarnation, bool FreesCidrs, string Reason,
        DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() =>
            $"node {Node} ({NodeUid}) was removed{(FreesCidrs ? "" : " and keeps its pod CIDR")}: {Reason}";
    }

    /// <summary>All members can read this format level, so events are written in it from now on. Agents of earlier releases can no longer join.</summary>
    /// <param name="Node">The node that wrote it.</param>
    /// <param name="Level">See <see cref="FormatLevel"/>.</param>
    public sealed record UpgradeFinalized(NodeName Node, int Level, string Reason, DateTimeOffset Since) : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"the cluster writes format {Level} from now on: {Reason}";
    }

    /// <summary>The cluster's singletons run on this node from now on.</summary>
    public sealed record SingletonMoved(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, long Incarnation, DateTimeOffset Since)
        : MembershipEvent
    {
        public override NodeName Node { get; init; } = Node;

        public override string Describe() => $"the cluster's singletons run on node {Node}";
    }
}
