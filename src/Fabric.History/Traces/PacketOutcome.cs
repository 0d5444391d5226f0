using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>The outcome of a traced packet.</summary>
public abstract record PacketOutcome
{
    private PacketOutcome()
    {
    }

    /// <summary>The packet was output to a pod's port.</summary>
    public sealed record Delivered(PastNode Node, AttachmentId Attachment, string DisplayName) : PacketOutcome
    {
        public override string ToString() => $"delivered to {DisplayName} on {Node.Name}";
    }

    /// <summary>The packet went to the host network stack, which accepts or routes it.</summary>
    public sealed record ToHost(PastNode Node) : PacketOutcome
    {
        /// <summary>How a feature handles the packet next, phrased to complete "where it …"; null if no feature does.</summary>
        public string? NextAction { get; init; }

        public override string ToString() => $"handed to the host of {Node.Name}{(NextAction is null ? "" : $", where it {NextAction}")}";
    }

    /// <summary>The packet was sent to a node whose journal is not available.</summary>
    /// <param name="Peer">Null if no peer with this VTEP is known.</param>
    public sealed record SentToPeer(PastNode Node, NodeName? Peer, IpAddress Vtep) : PacketOutcome
    {
        /// <inheritdoc cref="ToHost.NextAction"/>
        public string? NextAction { get; init; }

        public PeerPath Path { get; init; } = PeerPath.Tunnel;

        public override string ToString()
        {
            if (Peer is not { } peer)
                return $"sent by {Node.Name} to the VTEP {Vtep}, where no peer is known";
            if (NextAction is not null)
                return $"sent by {Node.Name} to {peer} ({Vtep}), where it {NextAction}";
            return $"sent by {Node.Name} to {peer} ({Vtep}); give that node's --journal too to follow it there";
        }
    }

    /// <summary>The packet was dropped in the OpenFlow pipeline.</summary>
    public sealed record Dropped(PastNode Node, TraceVerdict.Dropped Verdict) : PacketOutcome
    {
        /// <summary>Why a feature's flow drops it; null if no feature explains it.</summary>
        public DropExplanation? Explanation { get; init; }

        /// <summary>The error message if a full conntrack table caused the drop; otherwise null.</summary>
        public string? ConntrackFault { get; init; }

        public override string ToString() => $"dropped on {Node.Name}"
            + ((ConntrackFault ?? Explanation?.Reason) is { } reason ? $": {reason}" : $" in {TableNames.Of(Verdict.Table)}");
    }

    /// <summary>The packet passed the OpenFlow pipeline, and the host network stack dropped it.</summary>
    public sealed record DroppedByHost(PastNode Node, string Reason, string Remedy) : PacketOutcome
    {
        public override string ToString() => $"dropped on {Node.Name}: {Reason}";
    }

    /// <summary>The outcome is unknown: an action can't be simulated, or the packet's destination is not in the journal.</summary>
    public sealed record Unknown(PastNode Node, string Reason) : PacketOutcome
    {
        public override string ToString() => $"outcome not known on {Node.Name}: {Reason}";
    }
}

/// <summary>A packet's path across bridges, and its outcome.</summary>
public sealed record PacketPath(ImmutableArray<Hop> Hops, PacketOutcome Outcome);

/// <summary>A packet's path through one node's bridge.</summary>
/// <param name="InPort">A description of the input port.</param>
/// <param name="OutPort">A description of the output port; null if the packet was not output.</param>
public sealed record Hop(PastNode Node, string InPort, PacketTrace Trace, string? OutPort);

/// <summary>Why a feature's flow drops a packet. Features subclass it to add details.</summary>
/// <param name="Remedy">A suggested fix; null if there is none.</param>
public record DropExplanation(string Reason, string? Remedy = null);
