using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>Formats the footer of a result from a journal: the time that it describes, and the journal's time range.</summary>
internal static class AsOfLines
{
    public static IEnumerable<string> Of(AsOfAnswer asOf, DateTimeOffset now)
    {
        var journal = asOf.Journal;
        yield return $"as of {Words.Time(asOf.Time, now)}, after event #{asOf.Ordering}; the journal reaches from "
            + $"{Words.Time(journal.FirstTime, now)} (#{journal.FirstOrdering}) to {Words.Time(journal.LastTime, now)} (#{journal.LastOrdering})";
        if (asOf.Gap is { } gap)
        {
            yield return $"nothing was recorded from {Words.Time(gap.From, now)} to {Words.Time(gap.To, now)}, so this is the state before "
                + $"that time: {gap.Reason}";
        }
        if (asOf.StoppedAt is { } stop)
            yield return $"this is the state before {stop}: use a newer fabric";
    }
}
