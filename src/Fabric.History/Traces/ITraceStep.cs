using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>A feature's hooks in <c>fabric trace</c> and <c>fabric why</c>. All are optional. An exchange is a traced packet and its reply.</summary>
public interface ITraceStep : IContribution
{
    static IReadOnlyList<ITraceStep> All => InstalledFeatures.Of<ITraceStep>();

    static async Task<ImmutableArray<string>> CollectNotesAsync(
        Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, DateTimeOffset at, CancellationToken cancellationToken)
    {
        var notes = ImmutableArray.CreateBuilder<string>();
        foreach (var step in All)
        {
            if (await step.GetNoteAsync(exchange, histories, at, cancellationToken) is { } note)
                notes.Add(note);
        }

        return notes.ToImmutable();
    }

    /// <summary>Resolves a target that is not a pod or a node, starting from the result of the preceding features.</summary>
    Destination Resolve(Destination destination, ImmutableArray<PastNode> nodes, PacketQuery query) => destination;

    /// <summary>The feature's flows of the kind <see cref="FlowKind.Unplanned"/>, which the journal does not record.</summary>
    IEnumerable<Flow> UnplannedFlows(NodeState state, FlowTables recorded) => [];

    /// <summary>Corrects the trace on one bridge where the agent, rather than a flow, handles the packet.</summary>
    PacketTrace AdjustTrace(PacketTrace trace) => trace;

    /// <summary>Adds the feature's explanation to a packet's outcome on one bridge.</summary>
    /// <param name="packet">The packet as it left the bridge; as it arrived, if it was dropped.</param>
    PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends) => outcome;

    /// <summary>Adjusts a packet that arrives from another node: at the tunnel port, or on a direct path at the gateway port.</summary>
    /// <param name="sender">Null if the sending node's journal is not available.</param>
    Packet AdjustArrival(Packet packet, PeerPath path, PastNode node, PastNode? sender) => packet;

    /// <summary>Adjusts the reply to the packet that left the last bridge as <paramref name="sent"/>.</summary>
    Packet AdjustReply(PacketOutcome outcome, Packet sent, Packet reply) => reply;

    /// <summary>Describes a flow's purpose more precisely than its owner's name does; null if the feature can't.</summary>
    string? Describe(Flow flow, PastNode node, TracedEndpoints? ends) => null;

    /// <summary>Adds the feature's details to the output of <c>fabric trace</c>.</summary>
    TraceResult AddTo(TraceResult result, Exchange exchange) => result;

    /// <summary>The events that led to the exchange's failure; null if the feature has not caused it.</summary>
    Task<CauseChain?> FindCauseAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, CancellationToken cancellationToken) =>
        Task.FromResult<CauseChain?>(null);

    /// <summary>A one-sentence note on the outcome, from the feature's history; null if there is none.</summary>
    /// <param name="at">The time that the trace describes.</param>
    Task<string?> GetNoteAsync(
        Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, DateTimeOffset at, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(null);

    /// <summary>The causes of an event in the feature's own journal; null for any other event.</summary>
    CauseChain? CauseOf(VerdictFlip flip) => null;

    /// <summary>Suggests a fix for a failed exchange. The last feature that returns one wins, because it is closest to the pods.</summary>
    string? RemedyFor(Exchange exchange) => null;

    /// <summary>Whether an event may change what <see cref="Resolve"/> finds.</summary>
    bool IsAffectedBy(IEvent e, PastNode before, PastNode after, Exchange last, PacketQuery query) => false;

    /// <summary>The cluster-scoped object that decides the verdict regardless of namespaced configuration; null if there is none.</summary>
    string? FindOverride(Exchange exchange) => null;
}
