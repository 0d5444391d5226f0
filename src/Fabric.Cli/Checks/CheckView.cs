using Fabric.CommandLine.Output;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Cli;

/// <summary>Prints a report as text: one row for each check, then the details of the problems.</summary>
internal static class CheckView
{
    private const int MaxLinesPerList = 10;

    public static void Write(CheckReport report, bool usesHelm, bool isVerbose, TextOutput output)
    {
        var table = new Table("CHECK", "RESULT", "NODES", "DETAIL");
        var checks = report.Results.GroupBy(result => result.Check).ToList();
        foreach (var results in checks.SelectMany(check => isVerbose ? check.Select(result => new[] { result }) : [[.. check]]))
        {
            var worst = results.MaxBy(result => result.Status)!;
            table.Add(worst.Check, worst.Status == CheckStatus.Failed ? "FAILED" : worst.Status.ToString().ToLowerInvariant(),
                NodesOf(results.Where(result => result.Status == worst.Status)), worst.Status < CheckStatus.Warning ? worst.Message : "see below");
        }
        table.Write(output);
        foreach (var (node, change) in report.Changes ?? new Dictionary<string, DryRunReport>())
        {
            EscapedText[] items =
            [
                .. change.Verdicts.Select(EscapedText (v) => $"  {v.Connection}\n    now:   {v.Before}\n    after: {v.After}\n"),
                .. change.Removed.Select(EscapedText (flow) => $"  - {flow}\n"), .. change.Added.Select(EscapedText (flow) => $"  + {flow}\n"),
            ];
            WriteList($"changes on {node}", items, isVerbose, output);
        }
        WriteList("connections that would be cut", [.. (report.Cuts ?? []).SelectMany(LinesOf)], isVerbose: true, output);
        foreach (var check in checks)
        {
            var problems = check.Where(result => result.Status >= CheckStatus.Warning).ToList();
            WriteList(check.Key, [.. problems.GroupBy(p => p.Message)
                .Select(EscapedText (same) => $"  {(NodesOf(same) is { Length: > 0 } nodes ? $"{nodes}: " : "")}{same.Key}\n")], isVerbose, output);
            foreach (var remedy in problems.Select(p => p.Remedy).OfType<string>().Distinct().Take(isVerbose ? int.MaxValue : MaxLinesPerList))
                output.Write($"  remedy: {remedy}\n");
        }
        if (!usesHelm && report.Results.Any(result => result.Remedy?.Contains("options.", StringComparison.Ordinal) == true))
            output.Write($"\nWithout Helm, options.NAME is the option NAME in the ConfigMap fabric-node.\n");
        var counts = checks.CountBy(check => check.Max(result => result.Status)).OrderBy(count => count.Key);
        output.Write($"\n{string.Join(", ", counts.Select(c => $"{c.Value} {(c.Key == CheckStatus.Warning ? "with warnings" : c.Key.ToString().ToLowerInvariant())}"))}\n");
    }

    private static IEnumerable<EscapedText> LinesOf(CutConnection cut)
    {
        var (network, via) = (cut.Network is { } name ? $"@{name}" : "", cut.Via is null ? "" : $" via {cut.Via}");
        var count = $"{cut.Connections} {(cut.Connections == 1 ? "connection" : "connections")}";
        yield return $"  {cut.Client} → {cut.Server}{network} {cut.Port}{via}: {count}, last at {Humanize.Time(cut.Last, DateTimeOffset.UtcNow)}\n";
        foreach (var cause in cut.Causes)
        {
            yield return $"    {EnumNames.Of(cause.Direction)}: {cause.Reason}\n";
            yield return $"    keep it: {cause.Policy?.GetRawText() ?? cause.Remedy}\n";
        }
    }

    private static void WriteList(string heading, EscapedText[] items, bool isVerbose, TextOutput output)
    {
        if (items.Length > 0)
            output.Write($"\n{heading}\n");
        foreach (var item in isVerbose ? items : items.Take(MaxLinesPerList))
            output.Write(item);
        if (!isVerbose && items.Length > MaxLinesPerList)
            output.Write($"  and {items.Length - MaxLinesPerList} more; --verbose shows all\n");
    }

    private static string NodesOf(IEnumerable<CheckResult> results) => results.Select(result => result.Node).OfType<string>().Distinct().ToList() switch
    {
        { Count: <= 3 } few => Humanize.List(few),
        var many => $"{many[0]} and {many.Count - 1} more",
    };
}
