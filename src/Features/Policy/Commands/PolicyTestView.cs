using System.Collections.Immutable;
using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Prints the effect that policies would have on the recorded connections.</summary>
internal static class PolicyTestView
{
    private const int MaxShown = 50;
    private const int MaxRemedies = 10;
    private const int FewPods = 5;

    /// <param name="others">Names of objects that are not policies.</param>
    public static void Write(PolicyTestAnswer a, ImmutableArray<string> others, TextWriter output)
    {
        if (!others.IsEmpty)
            output.Write($"skipped, because they are not policies: {string.Join(", ", others)}\n");
        foreach (var p in a.Policies)
        {
            output.Write(p.Pods == 0
                ? $"{p.Policy} selects no pod{(p.Deleted ? "" : ": are its labels and its namespace right?")}\n"
                : $"{p.Policy}{(p.Deleted ? ", deleted," : "")} selects {Count(p.Pods, "pod")}\n");
        }
        output.Write($"{Count(a.Connections, "connection")} of these pods on {Count(a.Nodes.Length, "node")}"
            + $"{(a.Since is { } since ? $" since {Words.Time(since, a.At)}" : "")}{(a.LeftOut > 0 ? $", without {a.LeftOut} older ones" : "")}\n");
        if (!a.Cut.IsEmpty)
            Connections($"✗ {a.Cut.Length} would be cut:", a.Cut, a.At, output);
        else if (a.Undecided is null)
            output.Write("✓ none would be cut\n");
        if (a.Undecided is { } undecided)
            Connections($"? {undecided.Length} can't be evaluated, because the records don't show which domain names were used:", undecided, a.At, output);
        if (!a.Allowed.IsEmpty)
            Connections($"+ {a.Allowed.Length} would be allowed again:", a.Allowed, a.At, output);
        foreach (var opened in a.Opened.GroupBy(o => o.Direction))
        {
            var pods = opened.Select(o => o.Pod).ToArray();
            output.Write($"+ no NetworkPolicy would isolate {string.Join(", ", pods.Take(FewPods))}{(pods.Length > FewPods ? $" and {pods.Length - FewPods} more" : "")}"
                + $" for {Names.Of(opened.Key)} any more: "
                + (opened.Key == PolicyDirection.Ingress ? "all sources could reach them\n" : "they could reach all destinations\n"));
        }
    }

    private static void Connections(string heading, ImmutableArray<TestedConnection> connections, DateTimeOffset now, TextWriter output)
    {
        output.Write($"{heading}\n");
        var table = new Table("  FROM", "TO", "SERVICE", "LAST SEEN", "BECAUSE");
        foreach (var c in connections.Take(MaxShown))
        {
            var on = c.Network is { } network ? $"@{network}" : "";
            table.Add($"  {c.Source}{on}", c.Target + on, c.Service, c.Open ? "now" : Words.Time(c.Last, now), c.Reason);
        }
        table.Write(output);
        if (connections.Length > MaxShown)
            output.Write($"  … and {connections.Length - MaxShown} more: -o json has all\n");
        var remedies = connections.Select(c => c.Remedy).OfType<string>().Distinct().ToArray();
        foreach (var remedy in remedies.Take(MaxRemedies))
            output.Write($"→ {remedy}\n");
        if (remedies.Length > MaxRemedies)
            output.Write($"→ … and {remedies.Length - MaxRemedies} more: -o json has all\n");
    }

    private static string Count(int number, string what) => string.Create(CultureInfo.InvariantCulture, $"{number} {what}{(number == 1 ? "" : "s")}");
}
