using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Formats times, lists and shell commands for the output of <c>fabric why</c>.</summary>
public static class DiagnosisText
{
    private const int MaxListed = 5;

    /// <summary>Formats a time in whole seconds, which is the precision of the observations.</summary>
    public static string Time(DateTimeOffset time) => Humanize.Time(time, DateTimeOffset.UtcNow).Split('.')[0];

    public static string Duration(TimeSpan time) => Duration((long)time.TotalMilliseconds);

    public static string Duration(long milliseconds) => milliseconds < 1000
        ? string.Create(CultureInfo.InvariantCulture, $"{milliseconds} ms")
        : Humanize.Duration(TimeSpan.FromMilliseconds(milliseconds));

    public static string Count(long count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    public static string List(IEnumerable<string> items, string conjunction = "and") => items.Distinct().ToArray() switch
    {
        [] => "none",
        [var only] => only,
        { Length: > MaxListed } many => $"{string.Join(", ", many[..MaxListed])} {conjunction} {many.Length - MaxListed} more",
        var all => $"{string.Join(", ", all[..^1])} {conjunction} {all[^1]}",
    };

    public static string Port(PacketProtocol protocol, ushort port) => protocol == PacketProtocol.Icmp ? "ping" : $"{EnumNames.Of(protocol)}/{port}";

    /// <summary>Formats text as a sentence. A leading command name is not capitalized.</summary>
    public static string Sentence(string text) => text.Split(' ')[0] switch
    {
        "" => text,
        "fabric" or "kubectl" => $"{text}.",
        _ => $"{char.ToUpperInvariant(text[0])}{text[1..]}.",
    };

    /// <summary>Quotes text as a single shell argument, on one line.</summary>
    public static string ShellQuote(string text)
    {
        if (text.Length > 0 && text.All(letter => char.IsAsciiLetterOrDigit(letter) || "-_./=,:".Contains(letter)))
            return text;
        if (!text.Any(Printable.NeedsEscape))
            return ShellQuoteLines([text]);
        // A quote is written in octal, so that a shell without $'…' still reads one argument.
        return $"$'{Printable.Escape(text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("'", @"\047", StringComparison.Ordinal))}'";
    }

    /// <summary>Quotes lines as a single shell argument. A line break within a line is escaped.</summary>
    public static string ShellQuoteLines(IEnumerable<string> lines) =>
        $"'{string.Join('\n', lines.Select(Printable.Escape)).Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>The arguments of kubectl for an object NAMESPACE/NAME.</summary>
    public static string KubectlArgs(string key) => key.Split('/', 2) is [var ns, var name] ? $"-n {ShellQuote(ns)} {ShellQuote(name)}" : ShellQuote(key);
}
