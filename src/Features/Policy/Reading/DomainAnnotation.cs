using System.Text.RegularExpressions;

namespace Fabric.Policy;

/// <summary>Splits the annotation <see cref="PolicyReader.EgressDomains"/> into entries, so that no comment or mistyped port allows extra traffic.</summary>
internal static partial class DomainAnnotation
{
    private const string NotAComment = "is not a comment: begin one with # after a space, or at the start of a line";
    private const string DetachedPort = "has a port that is not attached to a name: write NAME:443 or NAME:53/udp, and repeat the name for each port";

    /// <returns>Each entry, with a problem if its context makes it invalid.</returns>
    public static List<(string Entry, string? Problem)> Split(string annotation)
    {
        var entries = new List<(string Entry, string? Problem)>();
        foreach (var line in annotation.Split('\r', '\n'))
        {
            foreach (Match word in Word().Matches(line))
            {
                if (word.Value[0] == '#')
                    break;
                if (UnsupportedComment().IsMatch(word.Value))
                {
                    entries.Add((line[word.Index..], NotAComment));
                    break;
                }
                if (!PortOrProtocol().IsMatch(word.Value))
                    entries.Add((word.Value, null));
                else if (entries is [.., (var previous, null)] && Restricts(word.Value, previous))
                    entries[^1] = ($"{previous} {word.Value}", DetachedPort);
                else
                    entries.Add((word.Value, char.IsAsciiDigit(word.Value[0]) ? DetachedPort : null));
            }
        }
        return entries;
    }

    /// <summary>Whether the entry, read without this word, would allow other traffic than its author meant.</summary>
    private static bool Restricts(string word, string entry) =>
        !entry.Contains(':', StringComparison.Ordinal) || !word.Any(char.IsAsciiDigit) && !entry.Contains('/', StringComparison.Ordinal);

    [GeneratedRegex(@"[^\s,]+")]
    private static partial Regex Word();

    [GeneratedRegex(@"^(//|/\*|;|--|<!--|!$)|#")]
    private static partial Regex UnsupportedComment();

    /// <summary>As in <c>443</c>, <c>:443</c>, <c>(443)</c>, <c>tcp/443</c>, <c>/udp</c>, <c>port</c> or <c>https</c>.</summary>
    [GeneratedRegex(@"^([\d:/(\[=]|->|(tcp|udp|sctp|icmp|https?|ports?|on)\b)[^.]*$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex PortOrProtocol();
}
