using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A period during which the journal could not be written.</summary>
public sealed record HistoryGap(DateTimeOffset From, DateTimeOffset To, string Reason)
{
    /// <summary>Finds the events that report a gap.</summary>
    public static EventCriterion Criterion { get; } =
        new EventCriterion.Any(new EventCriterion.ManifestName("history-gap"), new EventCriterion.ManifestName("history-missing"));

    /// <summary>The gap that an event reports; null for any other event.</summary>
    public static HistoryGap? FromEvent(IEvent e) => e switch
    {
        FlowEvent.HistoryGap gap => new HistoryGap(gap.From, gap.To, gap.Reason),
        NodeEvent.HistoryMissing gap => new HistoryGap(gap.From, gap.To, gap.Reason),
        _ => null,
    };
}
