using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>node/NAME</c>: what happened to the agent itself.</summary>
/// <remarks>The agent's incarnation is a number that grows with each of its starts.</remarks>
public abstract record NodeEvent : IEvent
{
    private NodeEvent()
    {
    }

    public abstract string Describe();

    public sealed record AgentStarted(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, long Incarnation,
        [property: Redact(Sensitive.Identifier)] string Version, [property: Redact(Sensitive.Identifier)] string BootId, bool NewBoot)
        : NodeEvent
    {
        /// <summary>When the node's agents began to record <see cref="PortEvent.AttachmentRequested.PodCreated"/>. A pod without it is older.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public DateTimeOffset? DatesPodsSince { get; init; }

        public override string Describe() =>
            $"agent {Version} started on {Node}, incarnation {Incarnation}{(NewBoot ? ", first since the machine booted" : "")}";
    }

    public sealed record AgentStopped(string Reason) : NodeEvent
    {
        public override string Describe() => $"agent stopped: {Reason}";
    }

    /// <summary>The wall clock jumped by more than a second against the monotonic one.</summary>
    public sealed record ClockStepped([property: JsonPropertyName("by")] TimeSpan Offset) : NodeEvent
    {
        public override string Describe() => $"the clock stepped by {Offset.TotalSeconds:+0.0;-0.0} s";
    }

    /// <summary>This node's own block of pod addresses, as the cluster assigned it.</summary>
    public sealed record PodCidrsAdopted(ImmutableArray<Cidr> Cidrs) : NodeEvent
    {
        public override string Describe() => $"pod CIDR {string.Join(", ", Cidrs)} adopted";
    }

    /// <summary>The cluster has revoked this node's pod CIDRs, so no further addresses are allocated from them.</summary>
    public sealed record PodCidrsWithdrawn(ImmutableArray<Cidr> Cidrs, string Reason) : NodeEvent
    {
        public override string Describe() => $"pod CIDR {string.Join(", ", Cidrs)} withdrawn: {Reason}";
    }

    /// <summary>
    /// Attachments that kept addresses of a pod CIDR that is no longer this node's: other nodes send packets for them elsewhere.
    /// </summary>
    /// <param name="Cidrs">The node's current pod CIDRs.</param>
    /// <param name="Pods">The pod of each attachment, in the same order. Null if one is not known, as outside Kubernetes.</param>
    public sealed record AttachmentsStranded(ImmutableArray<AttachmentId> Attachments, ImmutableArray<Cidr> Cidrs,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<PodRef>? Pods = null) : NodeEvent
    {
        public override string Describe() => $"attachments have addresses outside of {string.Join(", ", Cidrs)}, and other nodes "
            + $"can't reach them until their pods are recreated: {(Pods is { } pods ? string.Join(", ", pods) : string.Join(", ", Attachments))}";
    }

    /// <summary>The cluster removed this node; it serves no ADD until it is a member again.</summary>
    public sealed record RemovedFromCluster(string Reason, DateTimeOffset Since) : NodeEvent
    {
        public override string Describe() => $"removed from the cluster: {Reason}";
    }

    /// <summary>The node is a member again after a removal.</summary>
    public sealed record RejoinedCluster(long Incarnation) : NodeEvent
    {
        public override string Describe() => $"a member of the cluster again, as incarnation {Incarnation}";
    }

    /// <summary>An operator drained this node, or ended the drain.</summary>
    public sealed record DrainChanged(bool IsDrained) : NodeEvent
    {
        public override string Describe() => IsDrained ? "drained: no new pods" : "no longer drained";
    }

    /// <summary>BFD on the path to a peer came up or went down; not written for a path that is up when it is first seen.</summary>
    /// <param name="State"><c>up</c>, <c>down</c>, <c>init</c> or <c>admin_down</c>.</param>
    /// <param name="Diagnostic">Open vSwitch's diagnostic for the session's last failure (RFC 5880, 4.1), or null.</param>
    public sealed record PeerPathChanged(NodeName Peer, [property: Redact(Sensitive.Identifier)] string State, string? Diagnostic) : NodeEvent
    {
        public override string Describe() => $"path to {Peer} {State}{(State != "up" && Diagnostic is { } diagnostic ? $": {diagnostic}" : "")}";
    }

    public sealed record SwitchLost(string Reason) : NodeEvent
    {
        public override string Describe() => $"Open vSwitch lost: {Reason}";
    }

    public sealed record SwitchRecovered(int Ports, int Flows, TimeSpan Outage) : NodeEvent
    {
        public override string Describe() =>
            $"Open vSwitch is back after {Outage.TotalMilliseconds:0} ms: {Ports} ports and {Flows} flows in place";
    }

    /// <summary>The journal was damaged and a new one was begun; the old file is kept beside it.</summary>
    public sealed record JournalReplaced(string Finding, [property: JsonPropertyName("keptAs")] string BackupPath) : NodeEvent
    {
        public override string Describe() => $"journal replaced: {Finding}{(BackupPath.Length > 0 ? $"; the old one is kept as {BackupPath}" : "")}";
    }

    /// <summary>The journal could not be written. This event is stored only after the journal has become writable again.</summary>
    public sealed record JournalUnwritable(string Reason) : NodeEvent
    {
        public override string Describe() => $"the journal could not be written: {Reason}";
    }

    /// <summary>The journal could not be written for a while; what happened to the agent meanwhile is not known.</summary>
    public sealed record HistoryMissing(DateTimeOffset From, DateTimeOffset To, string Reason) : NodeEvent
    {
        public override string Describe() => $"no history from {From:HH:mm:ss.fff} to {To:HH:mm:ss.fff}: {Reason}";
    }
}
