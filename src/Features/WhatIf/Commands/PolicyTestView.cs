using System.Collections.Immutable;
using Fabric.CommandLine.Output;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.WhatIf.WhatIfText;

namespace Fabric.WhatIf;

/// <summary>Prints the effect that policies would have on the recorded connections.</summary>
internal static class PolicyTestView
{
    private const int MaxShown = 50;
    private const int MaxRemedies = 10;
    private const int MaxPodsShown = 5;

    /// <param name="skipped">Names of objects whose kinds are not evaluated.</param>
    public static void Write(PolicyTestResult result, ImmutableArray<string> skipped, TextOutput output)
    {
        if (!skipped.IsEmpty)
            output.Write($"skipped, because their kinds are not evaluated: {string.Join(", ", skipped)}\n");
        foreach (var p in result.Policies)
        {
            output.WriteLine(p.Pods == 0
                ? $"{p.Policy} selects no pod{(p.Deleted ? "" : ": are its labels and its namespace right?")}"
                : $"{p.Policy}{(p.Deleted ? ", deleted," : "")} selects {Count(p.Pods, "pod")}");
        }
        output.Write($"{Count(result.Connections, "connection")} of these pods on {Count(result.Nodes.Length, "node")}"
            + $"{(result.Since is { } since ? $" since {Humanize.Time(since, result.At)}" : "")}"
            + $"{(result.Omitted > 0 ? $", without {result.Omitted} older ones" : "")}\n");
        if (!result.Cut.IsEmpty)
            WriteConnections($"✗ {result.Cut.Length} would be cut:", result.Cut, result.At, output);
        else if (result.Undecided is null)
            output.WriteLine(result.IsComplete ? "✓ none would be cut" : "? none of these would be cut, but records are missing");
        if (result.Undecided is { } undecided)
            WriteConnections($"? {undecided.Length} can't be evaluated:", undecided, result.At, output);
        if (!result.Allowed.IsEmpty)
            WriteConnections($"+ {result.Allowed.Length} would be allowed again:", result.Allowed, result.At, output);
        foreach (var opened in result.Opened.GroupBy(o => o.Direction))
        {
            var pods = opened.Select(o => o.Pod).ToArray();
            output.WriteLine($"+ no NetworkPolicy would isolate {string.Join(", ", pods.Take(MaxPodsShown))}"
                + (pods.Length > MaxPodsShown ? $" and {pods.Length - MaxPodsShown} more" : "")
                + $" for {EnumNames.Of(opened.Key)} any more: "
                + (opened.Key == PolicyDirection.Ingress ? "all sources could reach them" : "they could reach all destinations"));
        }
    }

    private static void WriteConnections(string heading, ImmutableArray<TestedConnection> connections, DateTimeOffset now, TextOutput output)
    {
        output.Write($"{heading}\n");
        var table = new Table("  FROM", "TO", "SERVICE", "LAST SEEN", "BECAUSE");
        foreach (var c in connections.Take(MaxShown))
        {
            var suffix = c.Network is { } network ? $"@{network}" : "";
            table.Add($"  {c.Source}{suffix}", c.Target + suffix, c.Service, c.Open ? "now" : Humanize.Time(c.Last, now), c.Reason);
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
}
