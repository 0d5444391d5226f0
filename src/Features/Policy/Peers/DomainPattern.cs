using System.IO.Enumeration;

namespace Fabric.Policy;

/// <summary>
/// Domain names as peers: <c>api.example.org</c>, or <c>*.example.org</c> for one or more labels before <c>example.org</c> (NPEP-133). Anywhere else, <c>*</c>
/// and <c>?</c> match within one label, as in a shell. Patterns and names are in lower case, without a final dot.
/// </summary>
public static class DomainPattern
{
    /// <summary>The pattern of exactly one label.</summary>
    public const string AnyLabel = "?*";

    private const string Subdomains = "*.", Wildcards = "*?";

    /// <summary>RFC 1035, 2.3.4.</summary>
    private const int MaxLength = 253, MaxLabelLength = 63;

    /// <summary>Reads a pattern as users write it.</summary>
    /// <param name="problem">What is wrong with the text, and what to write instead; null if it is valid.</param>
    public static string Normalize(string text, out string? problem)
    {
        var pattern = (text.EndsWith('.') ? text[..^1] : text).ToLowerInvariant();
        var labels = WithoutSubdomains(pattern).Split('.');
        var isTooWide = HasWildcard(labels[^1]) || labels is [.., { Length: > 0 } domain, _] && !domain.AsSpan().ContainsAnyExcept(Wildcards);
        problem = text.Any(c => !char.IsAscii(c)) ? "must be ASCII: write an international name in its xn-- form"
            : isTooWide ? "must end in a domain without wildcards, as in *.example.org or api-*.example.org"
            : pattern.Contains("**", StringComparison.Ordinal) ? "may not have **: *.example.org matches all subdomains, and ?*.example.org one level"
            : labels[^1].Length > 0 && labels[^1].All(char.IsAsciiDigit) ? "must be a name: allow an address by its CIDR"
            : labels.Length < 2 || !labels.All(IsLabel) ? "must be a domain name with at least two labels, such as api.example.org or *.example.org"
            : pattern.Length > MaxLength ? $"must have at most {MaxLength} characters"
            : null;
        return pattern;
    }

    /// <summary>Whether a text from a DNS answer is a pattern that matches only itself.</summary>
    public static bool IsName(string text) => Normalize(text, out var problem) == text && problem is null && !HasWildcard(text);

    /// <param name="name">It may be a pattern too. The result is then true only if all of its names match.</param>
    public static bool Matches(string pattern, string name)
    {
        var rest = WithoutSubdomains(pattern);
        var hasSubdomains = rest.Length < pattern.Length;
        if (!HasWildcard(rest))
            return hasSubdomains ? name.Length >= pattern.Length && name.AsSpan().EndsWith(pattern.AsSpan(1), StringComparison.Ordinal) : name == pattern;
        if (HasWildcard(name))
            return name == pattern;
        var (wanted, labels) = (rest.Split('.'), name.Split('.'));
        return (hasSubdomains ? labels.Length > wanted.Length : labels.Length == wanted.Length)
            && wanted.Zip(labels[^wanted.Length..]).All(label => FileSystemName.MatchesSimpleExpression(label.First, label.Second, ignoreCase: false));
    }

    /// <summary>The labels after the last wildcard, with which all of the pattern's names end.</summary>
    internal static string SuffixOf(string pattern) =>
        pattern.AsSpan().LastIndexOfAny(Wildcards) is >= 0 and var last ? pattern[(pattern.IndexOf('.', last) + 1)..] : pattern;

    private static string WithoutSubdomains(string pattern) =>
        pattern.StartsWith(Subdomains, StringComparison.Ordinal) ? pattern[Subdomains.Length..] : pattern;

    private static bool HasWildcard(string text) => text.AsSpan().ContainsAny(Wildcards);

    private static bool IsLabel(string label) => label.Length is > 0 and <= MaxLabelLength && label[0] != '-' && label[^1] != '-'
        && label.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '*' or '?');
}
