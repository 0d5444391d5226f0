using System.Collections.Immutable;

namespace Fabric.History;

/// <summary>An event that changed a traced packet's verdict: whether it arrives and gets a reply.</summary>
/// <param name="NodesBefore">The nodes right before the event.</param>
public sealed record VerdictFlip(NodeHistory History, PastNode Node, RecordedEvent Event, Exchange Before, Exchange After, ImmutableArray<PastNode> NodesBefore)
{
    /// <summary>Returns the event's cause chain.</summary>
    public async Task<CauseChain> FindCauseAsync(CancellationToken cancellationToken) =>
        ITraceStep.All.Select(step => step.CauseOf(this)).OfType<CauseChain>().FirstOrDefault()
            ?? await new CauseFinder(History).ExplainEventAsync(Event, cancellationToken);
}
