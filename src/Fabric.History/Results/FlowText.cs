using System.Globalization;

namespace Fabric.History;

/// <summary>A flow in ovs-ofctl's syntax, split into its parts but not parsed, because a foreign flow may hold anything.</summary>
/// <param name="Match">The match fields, including any timeouts and flags.</param>
internal sealed record FlowText(string Text, int Table, int Priority, ulong Cookie, string Match, string Actions)
{
    private const int DefaultPriority = 32_768;

    public static FlowText Parse(string text)
    {
        const string Actions = "actions=";
        var split = text.IndexOf(Actions, StringComparison.Ordinal);
        var (head, actions) = split < 0 ? (text, "") : (text[..split], text[(split + Actions.Length)..]);
        var (table, priority, cookie) = (0, DefaultPriority, 0UL);
        var match = new List<string>();
        foreach (var term in head.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            if (term.StartsWith("table=", StringComparison.Ordinal))
                table = int.Parse(term.AsSpan("table=".Length), CultureInfo.InvariantCulture);
            else if (term.StartsWith("priority=", StringComparison.Ordinal))
                priority = int.Parse(term.AsSpan("priority=".Length), CultureInfo.InvariantCulture);
            else if (term.StartsWith("cookie=0x", StringComparison.Ordinal))
                cookie = ulong.Parse(term.AsSpan("cookie=0x".Length), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
            else
                match.Add(term);
        }
        return new FlowText(text, table, priority, cookie, string.Join(',', match), actions);
    }
}
