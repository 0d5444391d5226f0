using System.Collections.Immutable;

namespace Fabric.History;

/// <summary>An event that changed a traced packet's verdict: whether it arrives and gets a reply.</summary>
/// <param name="NodesBefore">The nodes right before the event, so that another tracer can check them.</param>
/// <param name="WasTransient">
/// Whether the event reports a fault that is already repaired. <paramref name="After"/> is the outcome during the fault, and <paramref name="Before"/> applies
/// again from the event on.
/// </param>
public sealed record VerdictFlip(NodeHistory History, PastNode Node, RecordedEvent Event, Exchange Before, Exchange After,
    ImmutableArray<PastNode> NodesBefore, ImmutableArray<PastNode> NodesAfter, bool WasTransient)
{
    /// <summary>Whether packets were answered from then on; for a transient fault, whether they were answered during it.</summary>
    public bool IsRecovery => After.IsAnswered;

    /// <summary>Returns the event's cause chain.</summary>
    public async Task<CauseChain> FindCauseAsync(CancellationToken cancellationToken) =>
        ITraceStep.All.Select(step => step.CauseOf(this)).OfType<CauseChain>().FirstOrDefault()
            ?? await new CauseFinder(History).ExplainEventAsync(Event, cancellationToken);
}

/// <summary>The history of a packet's verdict over a period.</summary>
/// <param name="FirstTime">The start of the period.</param>
/// <param name="First">The verdict at the start of the period.</param>
/// <param name="Last">The verdict at the end of the period.</param>
/// <param name="Flips">Oldest first.</param>
/// <param name="EventCount">The number of events replayed.</param>
/// <param name="Gaps">Periods for which nothing was recorded.</param>
public sealed record VerdictHistory(
    PacketQuery Query, DateTimeOffset FirstTime, Exchange First, Exchange Last, ImmutableArray<VerdictFlip> Flips, long EventCount,
    ImmutableArray<HistoryGap> Gaps)
{
    /// <summary>When <see cref="First"/> took effect, if the source or target did not exist at the start; otherwise null.</summary>
    public DateTimeOffset? BeginsAt { get; init; }

    /// <summary>Whether the source or target did not exist until the first verdict change.</summary>
    public bool HasNoInitialVerdict { get; init; }

    /// <summary>Notes from features on the final verdict, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>The end of the period; null for the end of the journals.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The change that led to the final verdict; null if there were only transient changes or none.</summary>
    public VerdictFlip? DecisiveFlip => Flips.LastOrDefault(f => !f.WasTransient);
}
