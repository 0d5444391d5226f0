using Fabric.CommandLine.Output;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Prints, for <c>fabric why --verbose</c>, each change (flip) of one packet's verdict, with the events that caused it.</summary>
internal static class WhyView
{
    public static void Write(WhyAnswer a, TextWriter output)
    {
        var now = DateTimeOffset.UtcNow;
        output.Write($"{a.Question}\n\n");
        if (!a.BeginsWithFlip)
            output.Write($"{Mark(a.WasAnswered)} {Words.Time(a.Since, now)}  {a.Before}\n");
        foreach (var flip in a.Flips)
        {
            output.Write(flip.WasBrief
                ? $"{Mark(flip.IsForBetter)} until {Words.Time(flip.Time, now)}, for a time that is not known exactly: {flip.Verdict}\n"
                : $"{Mark(flip.IsForBetter)} {Words.Time(flip.Time, now)}  {flip.Verdict}{(flip.IsDecisive ? "   ← since then" : "")}\n");
            output.Write($"    on {flip.Node}, because\n");
            CauseLines.Write(flip.Cause, now, output, "      ");
            if (flip.Remedy is { } remedy)
                output.Write($"    → {remedy}\n");
            if (flip.Confirmed is false)
                output.Write("    an Open vSwitch with the flows before and after this event gives other results: see fabric trace --at\n");
        }
        if (a.Flips.IsEmpty)
        {
            output.Write(a.BeginsWithPod ? $"  the packet has been {(a.IsAnswered ? "answered" : "unanswered")} for as long as both ends have existed\n"
                : a.Before == a.Now ? $"  none of the {a.Events} events since then has changed that; look further back with --since\n"
                : $"  the packet has been {(a.IsAnswered ? "answered" : "unanswered")} ever since\n");
        }
        foreach (var gap in a.Gaps)
            output.Write($"? nothing was recorded from {Words.Time(gap.From, now)} to {Words.Time(gap.To, now)}: {gap.Reason}\n");
        output.Write($"\n{Mark(a.IsAnswered)} {(a.Until is { } until ? $"at {Words.Time(until, now)}" : "now")}: {a.Now}\n");
        foreach (var note in a.Notes)
            output.Write($"  {note}\n");
        if (a.Flips.Any(f => f.Confirmed is true) && a.Flips.All(f => f.Confirmed is not false))
            output.Write("an Open vSwitch with the flows before and after each event gives the same results\n");
    }

    private static string Mark(bool isGood) => isGood ? "✓" : "✗";
}
