using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>A feature's part in <c>trace</c> and <c>why</c>. It implements only what it needs.</summary>
public interface ITraceStep : IContribution
{
    static IReadOnlyList<ITraceStep> All => InstalledFeatures.Of<ITraceStep>();

    static async Task<ImmutableArray<string>> NotesAsync(
        Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, DateTimeOffset at, CancellationToken cancellationToken)
    {
        var notes = ImmutableArray.CreateBuilder<string>();
        foreach (var step in All)
        {
            if (await step.NoteAsync(exchange, histories, at, cancellationToken) is { } note)
                notes.Add(note);
        }

        return notes.ToImmutable();
    }

    /// <summary>Resolves a target that is not a pod or a node. It gets what the features before it have found.</summary>
    Destination Resolve(Destination destination, ImmutableArray<PastNode> nodes, PacketQuestion question) => destination;

    /// <summary>The feature's flows of the kind <see cref="FlowKind.Unplanned"/>, which the journal does not record.</summary>
    IEnumerable<Flow> UnplannedFlows(NodeState state, FlowTables recorded) => [];

    /// <summary>Rewrites a packet's way across one bridge, where the feature's agent acts for the flows.</summary>
    PacketTrace Complete(PacketTrace trace) => trace;

    /// <summary>Adds the feature's explanation to what became of a packet on one bridge.</summary>
    /// <param name="packet">The packet as it left the bridge; as it arrived, if it was dropped.</param>
    JourneyEnd Explain(JourneyEnd end, Packet packet, TracedEnds ends) => end;

    /// <summary>Adjusts a packet that arrives from another node: at the tunnel port, or on a direct path at the gateway port.</summary>
    /// <param name="sender">Null if its journal is not at hand.</param>
    Packet Arrive(Packet packet, PeerPath path, PastNode node, PastNode? sender) => packet;

    /// <summary>Adjusts the reply to the packet that left the last bridge as <paramref name="sent"/>.</summary>
    Packet Reply(JourneyEnd end, Packet sent, Packet reply) => reply;

    /// <summary>Says more precisely than its owner's name why a flow is there; null if it can't.</summary>
    string? Describe(Flow flow, PastNode node, TracedEnds? ends) => null;

    /// <summary>Adds what the feature knows to the answer of <c>trace</c>.</summary>
    TraceAnswer AddTo(TraceAnswer answer, Exchange exchange) => answer;

    /// <summary>The events that led to the exchange's failure; null if the feature has not caused it.</summary>
    Task<CauseChain?> FindCauseAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, CancellationToken cancellationToken) =>
        Task.FromResult<CauseChain?>(null);

    /// <summary>A sentence with what the feature's history adds to the exchange's outcome; null if nothing.</summary>
    /// <param name="at">The moment in question.</param>
    Task<string?> NoteAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, DateTimeOffset at, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(null);

    /// <summary>The causes of an event in the feature's own journal; null for any other event.</summary>
    CauseChain? CauseOf(VerdictFlip flip) => null;

    /// <summary>What an operator can do about a failed exchange. The last feature with an answer is the nearest to the pods, and counts.</summary>
    string? RemedyFor(Exchange exchange) => null;

    /// <summary>Whether an event may change what <see cref="Resolve"/> finds.</summary>
    bool IsChangedBy(IEvent e, PastNode before, PastNode after, Exchange last, PacketQuestion question) => false;

    /// <summary>The cluster-wide object that decides the exchange whatever the pods' owners configure; null if there is none.</summary>
    string? FindOverride(Exchange exchange) => null;
}
