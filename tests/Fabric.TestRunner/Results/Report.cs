using System.Globalization;
using System.Text;

namespace Fabric.TestRunner;

/// <summary>Something that took time, and what it should take at most.</summary>
internal sealed record Timing(string Name, TimeSpan Duration, TimeSpan Budget);

/// <param name="Result">Null if this tree has none.</param>
/// <param name="LastGreen">For any tree; null if the shard has never been green on this machine.</param>
internal sealed record ShardStatus(string Shard, string Hash, TimeSpan Budget, PartResult? Result, bool IsInGate, PartResult? LastGreen)
{
    public string State => Result is null ? "missing" : Result.IsGreen ? "green" : "failed";
}

/// <summary>The texts of a run.</summary>
internal static class Report
{
    private const int SlowestCount = 5;

    public static string Format(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{(int)time.TotalMinutes}:{time.Seconds:00}");

    public static string Count(PartResult result) => $"{result.Passed} passed, {result.Failed} failed, {result.Skipped} skipped";

    /// <summary>A part's line, and below it every skip and every failure.</summary>
    public static string Of(string part, PartResult result, IReadOnlyList<TestResult> tests)
    {
        var text = new StringBuilder($"{part,-28} {Count(result)} ({Format(result.Duration)}, CPU {Format(result.ProcessorTime)})\n");
        foreach (var same in tests.Where(test => test.Outcome == Outcome.Skipped).GroupBy(test => (Class: ClassOf(test.Name), test.Detail)))
            text.Append($"  skipped {(same.Count() == 1 ? same.First().Name : $"{same.Count()} of {same.Key.Class}")}: {same.Key.Detail}\n");
        foreach (var test in tests.Where(test => test.Outcome == Outcome.Failed))
            text.Append($"  FAILED {test.Name}\n    {test.Detail.ReplaceLineEndings("\n    ")}\n");
        return text.ToString();
    }

    /// <summary>The longest ones, and all that exceed their budget.</summary>
    public static string Slowest(string heading, IEnumerable<Timing> timings) => Table(["TIME", "BUDGET", "", heading],
        timings.OrderByDescending(timing => timing.Duration).Where((timing, rank) => rank < SlowestCount || timing.Duration > timing.Budget)
            .Select(timing => new[] { Format(timing.Duration), Format(timing.Budget), timing.Duration > timing.Budget ? "over" : "", timing.Name }));

    public static string Shards(IEnumerable<ShardStatus> shards) =>
        Table(["SHARD", "GATE", "RESULT", "PASSED", "FAILED", "SKIPPED", "TIME", "CPU", "BUDGET", "LAST GREEN ON", "AT (UTC)"], shards.Select(RowOf));

    /// <summary>Names the gate's shards that are not green; empty if there are none.</summary>
    public static string Gate(IEnumerable<ShardStatus> shards) =>
        shards.Where(shard => shard is { IsInGate: true, Result: not { IsGreen: true } }).Select(shard => shard.Shard).ToList() is [_, ..] due
            ? $"\nThe release gate still needs: {string.Join(", ", due)}\n" : "";

    /// <summary>A shard without a result for this tree has the times of its last green run.</summary>
    private static string[] RowOf(ShardStatus shard)
    {
        string[] counts = shard.Result is { } result ? [$"{result.Passed}", $"{result.Failed}", $"{result.Skipped}"] : ["-", "-", "-"];
        string[] times = (shard.Result ?? shard.LastGreen) is { } timed ? [Format(timed.Duration), Format(timed.ProcessorTime)] : ["-", "-"];
        string[] lastGreen = shard.LastGreen is { } green
            ? [green.Commit ?? "unknown", green.Ended.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture)] : ["-", "-"];
        return [shard.Shard, shard.IsInGate ? "yes" : "no", shard.State, .. counts, .. times, Format(shard.Budget), .. lastGreen];
    }

    private static string ClassOf(string test) => Path.ChangeExtension(test.Split('(')[0], null);

    private static string Table(string[] headings, IEnumerable<string[]> rows)
    {
        string[][] lines = [headings, .. rows];
        int[] widths = [.. headings.Select((_, column) => lines.Max(line => line[column].Length))];
        return string.Concat(lines.Select(line =>
            string.Join("  ", line.Zip(widths).Where(cell => cell.Second > 0).Select(cell => cell.First.PadRight(cell.Second))).TrimEnd() + "\n"));
    }
}
