using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>Formats the footer of a result from a journal: the time that it describes, and the journal's time range.</summary>
internal static class AsOfLines
{
    public static IEnumerable<string> Of(AsOfInfo asOf, DateTimeOffset now)
    {
        var journal = asOf.Journal;
        yield return $"as of {Humanize.Time(asOf.Time, now)}, after event #{asOf.Ordering}; the journal reaches from "
            + $"{Humanize.Time(journal.FirstTime, now)} (#{journal.FirstOrdering}) to {Humanize.Time(journal.LastTime, now)} (#{journal.LastOrdering})";
        if (asOf.Gap is { } gap)
        {
            yield return $"nothing was recorded from {Humanize.Time(gap.From, now)} to {Humanize.Time(gap.To, now)}, so this is the state before "
                + $"that time: {gap.Reason}";
        }
        if (asOf.StoppedAt is { } stop)
            yield return $"this is the state before {stop}: use a newer fabric";
    }
}
