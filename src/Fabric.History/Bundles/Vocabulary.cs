using System.Collections.Frozen;
using System.Text.RegularExpressions;

namespace Fabric.History;

/// <summary>The words that Fabric and the programs around it print. Redaction replaces every name that contains any other word.</summary>
/// <remarks>An allowlist also protects fields and messages that are added later. <c>make docs</c> generates part of the word list.</remarks>
internal static partial class Vocabulary
{
    private static readonly FrozenSet<string> s_words = Read("vocabulary.txt").Concat(Read("vocabulary.printed.txt"))
        .ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a name consists of known words, numbers and single letters.</summary>
    public static bool Covers(string name) =>
        Word().Matches(Number().Replace(name, " ")).All(word => word.Value is [< '\x80'] || s_words.Contains(word.Value));

    private static IEnumerable<string> Read(string resource)
    {
        using var reader = new StreamReader(typeof(Vocabulary).Assembly.GetManifestResourceStream(resource)!);
        return reader.ReadToEnd().Split('\n').Where(line => !line.StartsWith('#')).SelectMany(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>Hexadecimal numbers, and the host interfaces that are named after one.</summary>
    [GeneratedRegex(@"\b(0x|fab|gone)?[0-9a-fA-F]+\b")]
    private static partial Regex Number();

    [GeneratedRegex(@"\p{Lu}+(?!\p{Ll})|\p{Lu}?[\p{L}-[\p{Lu}]]+")]
    private static partial Regex Word();
}
