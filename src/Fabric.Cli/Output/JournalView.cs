using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary>Prints the results of <c>fabric journal</c> as text.</summary>
internal static class JournalView
{
    public static void WriteInfo(JournalInfo info, DateTimeOffset now, TextOutput output)
    {
        void Line(string name, string value) => output.Write($"{name,-11}{value}\n");
        string Time(DateTimeOffset? time) => Humanize.Time(time, now);

        var (journal, extent) = (info.Journal, info.Journal.Extent);
        Line("journal", $"{info.Path}, format {journal.Format}, {Humanize.Bytes(extent.SizeBytes)} ({Humanize.Bytes(journal.FreeBytes)} free), "
            + $"log {Humanize.Bytes(journal.LogBytes)}");
        Line("events", $"{journal.Kinds.Sum(k => k.Events)}, #{extent.FirstOrdering} to #{extent.LastOrdering}, "
            + $"{Time(extent.FirstTime)} to {Time(extent.LastTime)}");
        Line("dropped", extent.DroppedThrough == 0 ? "no events" : $"events up to #{extent.DroppedThrough}; nothing is missing after that");
        Line("states", (journal.StatesFrom is { } from ? $"every state from #{from} on can be rebuilt" : "none can be rebuilt")
            + $"; {journal.States.Length} state snapshots");
        Line("streams", $"{journal.Streams}, with {journal.StreamSnapshots} snapshots; {journal.Texts} texts");
        Line("retention", journal.Retention is { } retention
            ? $"{Humanize.Duration(retention.Age)}, {Humanize.Bytes(retention.SizeBytes)}; compacted {Time(journal.CompactedAt)}"
            : "not compacted yet");
        if (journal.Uncovered is { } uncovered)
            Line("kept", $"{uncovered.Stream} since #{uncovered.Ordering}, {Time(uncovered.Time)}: compaction keeps events that no snapshot covers");
        if (info.Gaps.IsEmpty)
            Line("gaps", "none");
        foreach (var gap in info.Gaps)
            Line("gap", $"{Time(gap.From)} to {Time(gap.To)}: {gap.Reason}");
        output.WriteLine();
        var days = new Table("DAY (UTC)", "EVENTS", "SIZE");
        foreach (var day in journal.Days)
            days.Add(day.Day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture), $"{day.Events}", Humanize.Bytes(day.Bytes));
        days.Write(output);
        output.WriteLine();
        var kinds = new Table("EVENT", "COUNT");
        foreach (var kind in journal.Kinds)
            kinds.Add(kind.Manifest, $"{kind.Events}");
        kinds.Write(output);
    }

    public static void WriteCheckResult(JournalCheckResult result, TextOutput output)
    {
        if (result.IsIntact)
            output.Write($"{result.Path} is intact: {result.Events} events\n");
        else
            WriteFindings(result.Path, result.Findings, output);
    }

    /// <summary>One line for each finding, with the last intact state snapshot before it.</summary>
    public static void WriteFindings(string path, ImmutableArray<JournalFinding> findings, TextOutput output)
    {
        output.Write($"{path} is damaged: {findings.Length} findings\n");
        var table = new Table("TABLE", "ROW", "EVENT", "STREAM", "NUMBER", "LAST STATE BEFORE", "FINDING");
        foreach (var f in findings)
        {
            table.Add(f.Table, $"{f.Row}", f.Ordering is { } o ? $"#{o}" : null, f.Stream is { } stream ? Humanize.ShortIds(stream.Value) : null,
                $"{f.SequenceNr}", f.StateBefore is { } state ? $"#{state}" : null, f.Description);
        }
        table.Write(output);
    }
}
