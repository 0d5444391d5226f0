using System.Text.RegularExpressions;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>Prints a prediction as a comment for a pull request.</summary>
/// <remarks>All text from the cluster or the manifests is in code spans, where it can't become a link, a mention or HTML.</remarks>
internal static partial class WhatIfMarkdown
{
    /// <summary>GitHub accepts comments of 65,536 characters. The rest is for the closing lines.</summary>
    private const int MaxLength = 60_000, MaxSpanLength = 1000, MaxShown = 30;

    public static void Write(WhatIfResult result, TextOutput output)
    {
        List<string> lines = [$"### {WhatIfText.Summary(result)}", ""];
        if (!result.Changes.IsEmpty)
            lines.AddRange([$"{WhatIfText.Coverage(result)}.", ""]);
        foreach (var section in WhatIfText.Sections(result))
        {
            lines.AddRange([$"#### {WhatIfText.MarkOf(section.Key)} {WhatIfText.HeadingOf(section.Key, section.Count())}", ""]);
            lines.AddRange([.. section.Take(MaxShown).SelectMany(LinesOf), .. Rest(section.Count())]);
        }
        string[] missing = [.. result.Missing.Select(WhatIfText.Describe)];
        if (missing.Length > 0)
            lines.AddRange(["#### ? Missing records", "", .. Items(missing)]);
        if (WhatIfText.RemedyForMissing(result) is { } remedy)
            lines.AddRange([$"Remedy: {Code(remedy)}", ""]);
        var doubtful = WhatIfText.NotEvaluated(result, isDoubtful: true);
        if (WhatIfText.RemedyForDoubtful(result) is { } check)
            lines.AddRange([$"#### ? {WhatIfText.DoubtfulHeading}", "", .. Items(doubtful), $"Remedy: {Code(check)}", ""]);
        lines.AddRange(Folded("Accepted", [.. WhatIfText.Accepted(result)]));
        lines.AddRange(Folded("Selects no pod", WhatIfText.UnusedPolicies(result)));
        lines.AddRange(Folded("Not evaluated", WhatIfText.NotEvaluated(result, isDoubtful: false)));
        lines.AddRange(Folded("Not known", [.. result.Limits]));
        // Each block ends with an empty line, which the last one does not need.
        var length = 0;
        foreach (var line in lines.SkipLast(1).TakeWhile(line => (length += line.Length + 1) <= MaxLength))
            output.WriteLine(line);
        if (length > MaxLength)
            output.Write($"\n… the rest is too long for a comment: `-o json` has all\n");
    }

    private static IEnumerable<string> LinesOf(ChangeFinding finding) =>
    [
        $"- **{Code(finding.Route())}**: {Code(finding.Reason)}",
        .. finding.Fields.Select(field => $"  - {Code($"{field}")}"),
        .. finding.Remedy is { } remedy ? new[] { $"  - Remedy: {Code(remedy)}" } : [],
    ];

    private static IEnumerable<string> Items(string[] items) => [.. items.Take(MaxShown).Select(item => $"- {Code(item)}"), .. Rest(items.Length)];

    private static string[] Rest(int count) => count > MaxShown ? [$"- … and {count - MaxShown} more: `-o json` has all", ""] : [""];

    private static IEnumerable<string> Folded(string heading, string[] items) =>
        items.Length == 0 ? [] : [$"<details><summary>{heading} ({items.Length})</summary>", "", .. Items(items), "</details>", ""];

    /// <summary>A code span, whose fence must be longer than any run of backticks in it (CommonMark, section 6.1).</summary>
    private static string Code(string text)
    {
        var printable = Printable.Escape(text.Length > MaxSpanLength ? $"{text[..MaxSpanLength]}…" : text);
        var longest = Backticks().Matches(printable).Select(run => run.Length).DefaultIfEmpty().Max();
        var fence = new string('`', longest + 1);
        return longest == 0 ? $"`{printable}`" : $"{fence} {printable} {fence}";
    }

    [GeneratedRegex("`+")]
    private static partial Regex Backticks();
}
