using System.Globalization;
using Fabric.CommandLine.Output;

namespace Fabric.WhatIf;

/// <summary>The wording that the terminal, Markdown and the web UI have in common.</summary>
internal static class WhatIfText
{
    public const string DoubtfulHeading = "Not evaluated, and might affect connections";

    public static string MarkOf(Effect effect) => effect switch
    {
        Effect.Break or Effect.Rollout => "✗",
        Effect.Undecided => "?",
        Effect.Source => "~",
        _ => "+",
    };

    public static string HeadingOf(Effect effect, int count) => effect switch
    {
        Effect.Break => $"{Count(count, "connection")} would break",
        Effect.Rollout => $"{Count(count, "connection")} would break during the rollout",
        Effect.Undecided => $"{Count(count, "connection")} can't be decided",
        Effect.Source => $"{Count(count, "connection")} would get another source address",
        _ => $"{Count(count, "connection")} would become possible",
    };

    /// <summary>The findings that are not accepted, by effect.</summary>
    public static IEnumerable<IGrouping<Effect, ChangeFinding>> Sections(WhatIfResult result) =>
        result.Findings.Where(finding => finding.Accepted is null).GroupBy(finding => finding.Effect);

    /// <summary>The answer in one line.</summary>
    public static string Summary(WhatIfResult result)
    {
        var counts = Sections(result).ToDictionary(section => section.Key, section => section.Count());
        string[] breaks = [.. counts.Where(count => count.Key <= Effect.Rollout).Select(count => HeadingOf(count.Key, count.Value))];
        return breaks.Length > 0 ? $"✗ {string.Join(", and ", breaks)}"
            : counts.TryGetValue(Effect.Undecided, out var undecided) ? $"? {HeadingOf(Effect.Undecided, undecided)}"
            : result.Missing.Any(missing => missing.Accepted is null) ? "? no recorded connection would break, but records are missing"
            : result.NotEvaluated.Any(other => other.IsDoubtful()) ? "? no evaluated object would break a connection, but another might"
            : result.Findings.Any(finding => finding.Effect <= Effect.Undecided) ? "✓ only accepted connections would break"
            : result.Changes.IsEmpty ? "✓ no evaluated object would change"
            : "✓ no recorded connection would break";
    }

    /// <summary>What was evaluated, and for which period.</summary>
    public static string Coverage(WhatIfResult result) =>
        $"{Count(result.Changes.Length, "changed object")}, evaluated against {Count(result.Requests, "recorded connection")} on "
        + string.Create(CultureInfo.InvariantCulture,
            $"{Count(result.Nodes, "node")}, in the {Humanize.Duration(result.At - result.Since)} since {result.Since.UtcDateTime:yyyy-MM-dd HH:mm} UTC");

    public static string Describe(ChangedObject change) =>
        $"{change.File}: {change.Id} is {change.Action}{(change.Pods is { } pods ? $", and selects {Count(pods, "pod")}" : "")}";

    /// <summary>Such a policy breaks nothing, but its selector is probably a mistake.</summary>
    public static string[] UnusedPolicies(WhatIfResult result) =>
        [.. result.Changes.Where(change => change.Pods == 0).Select(change => $"{change.File}: {change.Id}")];

    /// <param name="isDoubtful">Selects those that might affect connections and are not accepted, or else all others.</param>
    public static string[] NotEvaluated(WhatIfResult result, bool isDoubtful) =>
    [
        .. from other in result.NotEvaluated
           where other.IsDoubtful() == isDoubtful
           let change = other.Field is null ? $" is {other.Action}" : $": {other.Field} changes"
           select $"{other.File}: {other.Id}{change}{AcceptedText(other.Accepted)}",
    ];

    /// <returns>Null if no object that is not evaluated might affect connections.</returns>
    public static string? RemedyForDoubtful(WhatIfResult result)
    {
        if (result.NotEvaluated.FirstOrDefault(other => other.IsDoubtful()) is not { } first)
            return null;
        var withBase = first.Action == ObjectAction.Applied ? "pass --base, so that only changed objects count, or " : "";
        return $"{withBase}check each by hand, and add an entry such as {{object: {first.Id}}} to the file of --accept";
    }

    public static string Describe(MissingRecords missing) =>
        $"node {missing.Node}: {missing.Reason}{AcceptedText(missing.Accepted)}";

    public static IEnumerable<string> Accepted(WhatIfResult result) =>
        result.Findings.Where(finding => finding.Accepted is not null).Select(f => $"{f.Route()}: {f.Reason}{AcceptedText(f.Accepted)}");

    /// <summary>What to do about the missing records that are not accepted; null if there are none.</summary>
    public static string? RemedyForMissing(WhatIfResult result)
    {
        var open = result.Missing.Where(missing => missing.Accepted is null).ToArray();
        var entry = open.All(missing => missing.GapSeconds is not null) ? "{node: '*', maxGap: DURATION}" : "{node: NAME}";
        return open.Length == 0 ? null : $"to do without them, choose a later --since, or add {entry} to the file of --accept";
    }

    public static string Count(int number, string noun) => string.Create(CultureInfo.InvariantCulture, $"{number:n0} {noun}{(number == 1 ? "" : "s")}");

    private static string AcceptedText(string? reason) => reason switch { null => "", "" => " (accepted)", _ => $" (accepted: {reason})" };
}
