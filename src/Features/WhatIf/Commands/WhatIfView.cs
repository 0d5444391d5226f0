using Fabric.CommandLine.Output;

namespace Fabric.WhatIf;

/// <summary>Prints a prediction for a terminal.</summary>
internal static class WhatIfView
{
    private const int MaxShown = 30;

    /// <param name="showsAll">Whether to list everything, including the changed objects.</param>
    public static void Write(WhatIfResult result, bool showsAll, TextOutput output)
    {
        var limit = showsAll ? int.MaxValue : MaxShown;
        foreach (var section in WhatIfText.Sections(result))
        {
            output.Write($"{WhatIfText.HeadingOf(section.Key, section.Count())}:\n");
            foreach (var finding in section.Take(limit))
                Write(finding, result.At, output);
            WriteRest(section.Count() - limit, output);
        }
        WriteList("Accepted", [.. WhatIfText.Accepted(result)]);
        WriteList("Missing records", [.. result.Missing.Select(WhatIfText.Describe)], WhatIfText.RemedyForMissing(result));
        WriteList(WhatIfText.DoubtfulHeading, WhatIfText.NotEvaluated(result, isDoubtful: true), WhatIfText.RemedyForDoubtful(result));
        WriteList("Selects no pod", WhatIfText.UnusedPolicies(result));
        WriteList("Not evaluated", WhatIfText.NotEvaluated(result, isDoubtful: false));
        WriteList("Changed", showsAll ? [.. result.Changes.Select(WhatIfText.Describe)] : []);
        WriteList("Not known", [.. result.Limits]);
        if (!result.Changes.IsEmpty)
            output.WriteLine(WhatIfText.Coverage(result));
        output.WriteLine(WhatIfText.Summary(result));

        void WriteList(string heading, string[] lines, string? remedy = null)
        {
            if (lines.Length == 0)
                return;
            output.Write($"{heading}:\n");
            foreach (var line in lines.Take(limit))
                output.Write($"  {line}\n");
            if (remedy is not null)
                output.Write($"  → {remedy}\n");
            WriteRest(lines.Length - limit, output);
        }
    }

    private static void Write(ChangeFinding finding, DateTimeOffset now, TextOutput output)
    {
        var seen = finding.Last is { } last && now - last > TimeSpan.FromHours(1) ? $" (last seen {Humanize.Duration(now - last)} ago)" : "";
        output.Write($"{WhatIfText.MarkOf(finding.Effect)} {finding.Route()}: {finding.Reason}{seen}\n");
        foreach (var field in finding.Fields)
            output.Write($"    {field}\n");
        if (finding.Remedy is { } remedy)
            output.Write($"    → {remedy}\n");
    }

    /// <summary>Ends a list.</summary>
    private static void WriteRest(int hidden, TextOutput output)
    {
        if (hidden > 0)
            output.Write($"  … and {hidden} more: --verbose shows all\n");
        output.WriteLine();
    }
}
