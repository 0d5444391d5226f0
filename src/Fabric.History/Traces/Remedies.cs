using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Suggests how an operator can fix the effect of an event that broke connectivity.</summary>
public static class Remedies
{
    public static string? Suggest(VerdictFlip flip, CauseChain cause) => flip switch
    {
        { After.IsAnswered: true } => null,
        { Event.Event: FlowEvent.DriftFound { Repaired: true } } => "nothing is left to undo: the agent has repaired it; find out who changed the bridge",
        { Event.Event: FlowEvent.DriftFound drift } => drift.FoundCount > 0
            ? $"delete the foreign flow: {CommandFor(flip)}; or run the agent with --drift repair"
            : "the deleted flows are restored with --drift repair, or with a restart of the agent",
        { Event.Event: FlowEvent.FlowsReprogrammed } => "nothing is left to undo: the flows are back; find out why Open vSwitch was restarted",
        { After.Fault: PacketOutcome.Dropped { Explanation.Remedy: { } remedy } } => remedy,
        { After.Fault: PacketOutcome.DroppedByHost refused } => refused.Remedy,
        _ when ITraceStep.All.Select(step => step.RemedyFor(flip.After)).OfType<string>().LastOrDefault() is { } remedy => remedy,
        { After.NotSentReason: { } missing } => $"attach it: {missing}",
        _ => cause.Links.Select(link => SuggestForEntity(link.Entity)).FirstOrDefault(remedy => remedy is not null),
    };

    /// <summary>The command that deletes the foreign flow which an event reports; null if it reports none.</summary>
    public static string? CommandFor(VerdictFlip flip) => flip.Event.Event is FlowEvent.DriftFound { Repaired: false, Found: [var flow, ..] }
        ? $"ovs-ofctl --strict del-flows {flip.Node.Bridge?.Bridge} '{KeyOf(flow)}'"
        : null;

    private static string? SuggestForEntity(PersistenceId entity) => entity.Kind switch
    {
        Port.PersistenceKind => "the attachment is gone: its pod must be started again",
        Tunnel.PersistenceKind => $"bring {entity.Key[(entity.Key.LastIndexOf('/') + 1)..]} back into the cluster: fabric members shows its state",
        NodeNetworks.PersistenceKind => "this node left the network: it rejoins when a pod of that network starts on it",
        Bridge.PersistenceKind => "the bridge's configuration has changed: fabric diff shows what is different",
        _ => null,
    };

    /// <summary>What ovs-ofctl needs to find exactly this flow: table, priority and match.</summary>
    private static string KeyOf(string flow) =>
        Ovs.OpenFlow.Flow.TryParse(flow, out var parsed, out _) ? parsed.Key.ToString() : flow;
}
