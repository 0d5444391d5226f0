using Fabric.CommandLine.Output;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Prints, for <c>fabric why --verbose</c>, each change (flip) of one packet's verdict, with the events that caused it.</summary>
internal static class WhyView
{
    public static void Write(WhyResult result, TextOutput output)
    {
        var now = DateTimeOffset.UtcNow;
        output.Write($"{result.Query}\n\n");
        if (!result.HasNoInitialVerdict)
            output.Write($"{Mark(result.WasAnswered)} {Humanize.Time(result.Since, now)}  {result.Before}\n");
        foreach (var flip in result.Flips)
        {
            output.WriteLine(flip.WasTransient
                ? $"{Mark(flip.IsRecovery)} until {Humanize.Time(flip.Time, now)}, for an unknown duration: {flip.Verdict}"
                : $"{Mark(flip.IsRecovery)} {Humanize.Time(flip.Time, now)}  {flip.Verdict}{(flip.IsDecisive ? "   ← since then" : "")}");
            output.Write($"    on {flip.Node}, because\n");
            CauseLines.Write(flip.Cause, now, output, "      ");
            if (flip.Remedy is { } remedy)
                output.Write($"    → {remedy}\n");
            if (flip.Confirmed is false)
                output.WriteLine("    Open vSwitch disagrees with the simulated verdict before or after this event: see fabric trace --at");
        }
        if (result.Flips.IsEmpty)
        {
            output.WriteLine(result.StartsAtPodCreation
                ? $"  the packet has been {(result.IsAnswered ? "answered" : "unanswered")} for as long as both ends have existed"
                : result.Before == result.Now ? $"  none of the {result.Events} events since then has changed that; look further back with --since"
                : $"  the packet has been {(result.IsAnswered ? "answered" : "unanswered")} ever since");
        }
        foreach (var gap in result.Gaps)
            output.Write($"? nothing was recorded from {Humanize.Time(gap.From, now)} to {Humanize.Time(gap.To, now)}: {gap.Reason}\n");
        output.Write($"\n{Mark(result.IsAnswered)} {(result.Until is { } until ? $"at {Humanize.Time(until, now)}" : "now")}: {result.Now}\n");
        foreach (var note in result.Notes)
            output.Write($"  {note}\n");
        if (result.Flips.Any(f => f.Confirmed is true) && result.Flips.All(f => f.Confirmed is not false))
            output.WriteLine("Open vSwitch confirms the simulated verdicts before and after each event");
    }

    private static string Mark(bool isGood) => isGood ? "✓" : "✗";
}
