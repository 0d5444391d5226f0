using System.Collections.Frozen;
using System.Text.RegularExpressions;

namespace Fabric.History;

/// <summary>The words that Fabric and the programs around it print. Redaction replaces every name that contains any other word.</summary>
/// <remarks>An allowlist also protects fields and messages that are added later. <c>make docs</c> generates part of the word list.</remarks>
internal static partial class Vocabulary
{
    private static readonly FrozenSet<string> s_words = Read("vocabulary.txt").Concat(Read("vocabulary.printed.txt")).Select(WithoutDigits)
        .ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a name consists of known words, numbers and single letters.</summary>
    public static bool Covers(string name) =>
        Word().Matches(Number().Replace(name, " ")).All(word => word.Value is [< '\x80'] || s_words.Contains(word.Value));

    /// <summary>Like <see cref="Covers"/>, but a name such as <c>allow-admin</c> or <c>api.internal</c> must be known as a whole.</summary>
    public static bool Prints(string name)
    {
        if (DashedAddress().IsMatch(name))
            return false;
        return Compound().IsMatch(name) ? IsDefaultName(name) || s_words.Contains(WithoutDigits(name)) : Covers(name);
    }

    /// <summary>Whether Fabric or the kernel has chosen a name, and no user.</summary>
    public static bool IsDefaultName(string name) =>
        DefaultName().IsMatch(name) || name.StartsWith("fabric-", StringComparison.Ordinal) && s_words.Contains(WithoutDigits(name));

    private static string WithoutDigits(string name) => string.Concat(name.Where(c => !char.IsAsciiDigit(c)));

    private static IEnumerable<string> Read(string resource)
    {
        using var reader = new StreamReader(typeof(Vocabulary).Assembly.GetManifestResourceStream(resource)!);
        return reader.ReadToEnd().Split('\n').Where(line => !line.StartsWith('#')).SelectMany(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>A Kubernetes or DNS name of several parts. Versions and Kubernetes' own domains are none.</summary>
    [GeneratedRegex(@"^(?!v[0-9]+\.)[0-9-]*[a-z][a-z0-9]*[.-][a-z0-9.-]+(?<!\bkubernetes\.io|\bk8s\.io)$")]
    private static partial Regex Compound();

    /// <summary>An IPv4 address in a host name.</summary>
    [GeneratedRegex(@"\b([0-9]{1,3}-){3}[0-9]{1,3}\b")]
    private static partial Regex DashedAddress();

    [GeneratedRegex("""
        ^(default|all|true|false|lo|ippool|fabric(-(gw|tunnel|tun|wg|v)[0-9]?)?|br-fabric|[a-z-]+\.fabric\.cni\.dev
        |(drop-)?fab[0-9a-f]{12}|(eth|net|br|bond|en[ops])[0-9]+([a-z.][0-9]+)*)$
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex DefaultName();

    /// <summary>Hexadecimal numbers, and the host interfaces that are named after one.</summary>
    [GeneratedRegex(@"\b(0x|fab|gone)?[0-9a-fA-F]+\b")]
    private static partial Regex Number();

    [GeneratedRegex(@"\p{Lu}+(?!\p{Ll})|\p{Lu}?[\p{L}-[\p{Lu}]]+")]
    private static partial Regex Word();
}
