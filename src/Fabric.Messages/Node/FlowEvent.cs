using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>flow/BRIDGE</c>: the exact history of the programmed flows.</summary>
public abstract record FlowEvent : IEvent
{
    private FlowEvent()
    {
    }

    public abstract string Describe();

    /// <summary>Open vSwitch confirmed one bundle. The ids are those of the flows' texts (docs/journal-format.md, interned text).</summary>
    /// <param name="SentAt">When the bundle was sent; the change happened between this and <paramref name="ConfirmedAt"/>.</param>
    public sealed record FlowsChanged([property: Redact(Sensitive.FlowId)] ImmutableArray<long> Removed,
        [property: Redact(Sensitive.FlowId)] ImmutableArray<long> Added, string Reason,
        DateTimeOffset SentAt, DateTimeOffset ConfirmedAt) : FlowEvent, IInterningEvent, IBackdatedEvent
    {
        DateTimeOffset IBackdatedEvent.Began => SentAt;

        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts { get; init; } = [];

        public override string Describe() => $"flows changed: {Added.Length} added, {Removed.Length} removed ({Reason})";
    }

    /// <summary>The same flows were programmed again, for example after a restart of Open vSwitch.</summary>
    /// <param name="Digest">SHA-256 over the sorted ids, which proves that the set is the one already known.</param>
    public sealed record FlowsReprogrammed(int Count, [property: Redact(Sensitive.Identifier)] string Digest, string Reason, DateTimeOffset SentAt,
        DateTimeOffset ConfirmedAt)
        : FlowEvent, IBackdatedEvent
    {
        DateTimeOffset IBackdatedEvent.Began => SentAt;

        public override string Describe() => $"{Count} flows programmed again: {Reason}";
    }

    /// <summary>
    /// The bridge's flows differed from the programmed ones. An event without foreign and missing flows says that they agree again.
    /// </summary>
    /// <param name="Found">Foreign flows on the bridge, as text; at most 20.</param>
    /// <param name="Missing">Fabric's flows that were missing, as text; at most 20.</param>
    /// <param name="Repaired">False under <c>--drift report</c>.</param>
    /// <param name="SentAt">When the repair was sent; it took effect between then and the event. Null if there was no repair.</param>
    public sealed record DriftFound(int FoundCount, ImmutableArray<string> Found, int MissingCount, ImmutableArray<string> Missing,
        bool Repaired, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? SentAt = null) : FlowEvent
    {
        public override string Describe() => FoundCount + MissingCount == 0
            ? "the flows on the bridge match the programmed ones again"
            : $"drift {(Repaired ? "repaired" : "found")}: {FoundCount} foreign, {MissingCount} missing flows"
            + (Found.Length > 0 ? $"; first foreign: {Found[0]}" : "");
    }

    /// <summary>The bridge has OpenFlow groups that Fabric did not create.</summary>
    /// <param name="Groups">As text; at most 20.</param>
    /// <param name="Removed">False under <c>--drift report</c>.</param>
    public sealed record ForeignGroupsFound(int Count, ImmutableArray<string> Groups, bool Removed) : FlowEvent
    {
        public override string Describe() =>
            $"{Count} foreign groups {(Removed ? "removed" : "found")}{(Groups.Length > 0 ? $"; first: {Groups[0]}" : "")}";
    }

    /// <summary>All ports on the bridge that Fabric did not make. Fabric leaves them alone. The list is empty once the last one is gone.</summary>
    public sealed record ForeignPortsFound(ImmutableArray<string> Ports) : FlowEvent
    {
        public override string Describe() => Ports.IsEmpty
            ? "no foreign port is on the bridge any more"
            : $"foreign ports on the bridge, left alone: {string.Join(", ", Ports)}";
    }

    /// <summary>
    /// The journal could not be written for a while. <paramref name="Programmed"/> has the flows on the bridge when it could be written again.
    /// </summary>
    public sealed record HistoryGap(DateTimeOffset From, DateTimeOffset To, string Reason, [property: Redact(Sensitive.FlowId)] ImmutableArray<long> Programmed)
        : FlowEvent, IInterningEvent
    {
        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts { get; init; } = [];

        public override string Describe() =>
            $"no history from {From:HH:mm:ss.fff} to {To:HH:mm:ss.fff}: {Reason}; {Programmed.Length} flows are programmed";
    }
}
