using System.Text.RegularExpressions;

namespace Fabric.Cli.Tests;

internal static partial class Markdown
{
    /// <summary>Plain text on one line, with Markdown's special characters escaped.</summary>
    public static string Text(string text) => Special().Replace(Space().Replace(text.Trim(), " "), @"\$0");

    public static string Code(string text) => $"`{text}`";

    /// <summary>A table and the empty line after it; nothing if there are no rows.</summary>
    public static string Table(string[] heading, IEnumerable<string[]> rows) => string.Concat(rows.Select(Row)) is { Length: > 0 } body
        ? $"{Row(heading)}|{string.Concat(heading.Select(_ => "---|"))}\n{body}\n"
        : "";

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", @"\|", StringComparison.Ordinal)))} |\n";

    [GeneratedRegex(@"[*<`\\]")]
    private static partial Regex Special();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Space();
}
