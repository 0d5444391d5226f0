namespace Fabric.Ovs.OpenFlow;

/// <summary>Tokenizes ovs-ofctl's flow syntax.</summary>
internal static class FlowTerms
{
    /// <summary>Splits at commas and spaces outside parentheses.</summary>
    internal static List<string> Split(ReadOnlySpan<char> text)
    {
        var terms = new List<string>();
        int start = 0, depth = 0;
        for (var i = 0; i <= text.Length; i++)
        {
            var c = i == text.Length ? ',' : text[i];
            if (c == '(') depth++;
            if (c == ')' && --depth < 0) throw new FormatException($"'{text}' has a closing parenthesis without an opening one");
            if (i < text.Length && (depth > 0 || (c != ',' && !char.IsWhiteSpace(c)))) continue;
            if (i > start) terms.Add(text[start..i].ToString());
            start = i + 1;
        }

        return depth == 0 ? terms : throw new FormatException($"'{text}' lacks a closing parenthesis");
    }

    /// <summary>Splits a term into its name and argument: <c>name</c>, <c>name=x</c>, <c>name:x</c> or <c>name(x)</c>.</summary>
    internal static (string Name, string? Argument) SplitTerm(string term)
    {
        var end = term.AsSpan().IndexOfAny("=:(");
        if (end < 0) return (term, null);
        if (term[end] != '(') return (term[..end], term[(end + 1)..]);
        return term[^1] == ')'
            ? (term[..end], term[(end + 1)..^1])
            : throw new FormatException($"'{term}' has text after its closing parenthesis");
    }
}
