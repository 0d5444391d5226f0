using System.Text;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

public sealed partial class Redaction
{
    /// <summary>Redacts a stored string according to its type or its declared sensitivity.</summary>
    internal string RedactValue(string text, Type? type, Sensitive kind) => type switch
    {
        _ when type == typeof(NodeName) => RedactNode(text),
        _ when type == typeof(PersistenceId) && PersistenceId.TryParse(text, null, out var stream) => Stream(stream).Value,
        _ when type == typeof(AttachmentId) => RedactAttachment(text),
        _ when type == typeof(ContainerId) => RedactId(text),
        _ when type == typeof(NetworkName) => RedactNetwork(text),
        _ when type == typeof(InterfaceName) => _names.RedactName(text),
        _ when type == typeof(string) && kind == Sensitive.Text => RedactUnmarked(text),
        _ => RedactValue(text, kind),
    };

    /// <summary>
    /// Redacts a dictionary key. Snapshots name ports and tunnels only in keys, so these are redacted as stream ids, which also maps their flow cookies.
    /// </summary>
    internal string RedactKey(string text, Type type, Sensitive kind)
    {
        if (type == typeof(AttachmentId))
            return Stream(new PersistenceId(Port.PersistenceKind, text)).Key;
        if (type == typeof(NodeName))
            return Stream(new PersistenceId(Tunnel.PersistenceKind, text)).Key;
        return RedactValue(text, type, kind);
    }

    internal long RedactFlowId(long id) => _textIds.GetValueOrDefault(id, pseudonyms.MapTextId(id));

    internal IEnumerable<AddressRange> RedactRange(AddressRange range) => pseudonyms.MapRange(range);

    private string RedactUnmarked(string text)
    {
        var redacted = RedactText(text);
        if (redacted != text)
            return redacted;
        if (!KnownNames.ObjectName().IsMatch(text))
            return text;
        return text.Contains('/', StringComparison.Ordinal) ? RedactPodKey(text) : _names.RedactName(text);
    }

    private string RedactValue(string text, Sensitive kind) => kind switch
    {
        Sensitive.No => text,
        Sensitive.Text or Sensitive.FlowId => RedactText(text),
        Sensitive.Identifier => RedactIdentifier(text),
        Sensitive.Description => RedactDescription(text),
        Sensitive.Node => RedactNode(text),
        Sensitive.Namespace => _names.MapName("ns", text),
        Sensitive.Pod => _names.MapName("pod", text),
        Sensitive.PodKey => RedactPodKey(text),
        Sensitive.Service => text.Split('/') is [var ns, var name]
            ? $"{_names.MapName("ns", ns)}/{_names.MapName("service", name)}"
            : _names.MapName("service", text),
        Sensitive.Name => _names.RedactName(text),
        Sensitive.Port => text.All(char.IsAsciiDigit) ? text : RedactLabel(text),
        Sensitive.Network => RedactNetwork(text),
        Sensitive.Uid => RedactId(text),
        Sensitive.Label => RedactLabel(text),
        Sensitive.Selector => RedactSelector(text),
        Sensitive.Domain => string.Join(',', text.Split(',').Select(RedactDomain)),
    };

    /// <summary>Redacts each DNS label separately, so that wildcard patterns still match the same names.</summary>
    private string RedactDomain(string name)
    {
        if (name.StartsWith("*.", StringComparison.Ordinal))
            return $"*.{RedactDomain(name[2..])}";

        // A wildcard can't match part of a pseudonym, so it stands for its whole label.
        var redacted = string.Join('.', name.Split('.').Select(label => label.AsSpan().ContainsAny('*', '?') ? "?*" : pseudonyms.MapName("dns", label)));
        // A single label may be a common word, so don't register it for replacement in other texts.
        return name.Contains('.', StringComparison.Ordinal) ? _names.Replacements[name] = redacted : redacted;
    }

    /// <summary>Redacts the name as a stream id, because the network's flow cookies are derived from that id.</summary>
    private string RedactNetwork(string name) =>
        NetworkName.TryParse(name, null, out _) ? Stream(new PersistenceId(FlowOwners.NetworkKind, name)).Key : _names.RedactName(name);

    /// <summary>Redacts <c>NAMESPACE/NAME</c>, which has the suffix <c>@NETWORK</c> on a virtual network.</summary>
    private string RedactPodKey(string key)
    {
        if (key.Split('/') is not [var ns, var name])
            return RedactText(key);
        var pod = $"{_names.MapName("ns", ns)}/{_names.MapName("pod", name.Split('@')[0])}";
        var suffixStart = name.IndexOf('@');
        return suffixStart > 0 ? pod + _names.RedactNames(name[suffixStart..]) : pod;
    }

    /// <summary>Redacts a label selector, such as one that names a policy's address set. Its labels get the same pseudonyms as in objects.</summary>
    private string RedactSelector(string text) => ReplaceParts(text, SelectorValues(), RedactKeywords, match =>
        string.Join(',', match.Value.Split(',').Select(value => match.Groups["ns"].Success ? _names.MapName("ns", value) : RedactLabel(value))));

    /// <summary>Redacts a description, including references such as <c>Pod NAMESPACE/NAME</c> to objects that appear nowhere else.</summary>
    private string RedactDescription(string text) => ReplaceParts(text, KnownNames.ObjectReferences(), part => RedactText(part), match =>
    {
        var (kind, name) = (match.Groups["kind"].Value, match.Groups["name"].Value);
        var ns = match.Groups["ns"].Success ? $"{_names.MapName("ns", match.Groups["ns"].Value)}/" : "";
        return $"{RedactIdentifier(kind)} {ns}{_names.LearnObject(kind, name)}";
    });

    /// <summary>Replaces the matches and the text between them separately, so that no pseudonym is replaced again.</summary>
    private static string ReplaceParts(string text, Regex pattern, Func<string, string> between, MatchEvaluator matched)
    {
        var (result, end) = (new StringBuilder(), 0);
        foreach (Match match in pattern.Matches(text))
        {
            result.Append(between(text[end..match.Index])).Append(matched(match));
            end = match.Index + match.Length;
        }
        return result.Append(between(text[end..])).ToString();
    }

    [GeneratedRegex(@"(?<ns>(?<= in namespace |kubernetes\.io/metadata\.name!?=)[a-z0-9-]+|(?<=kubernetes\.io/metadata\.name (not)?in \()[a-z0-9,-]+)"
        + @"|(?<==)[A-Za-z0-9_.-]+|(?<= (not)?in \()[A-Za-z0-9_.,-]+", RegexOptions.ExplicitCapture)]
    private static partial Regex SelectorValues();
}
