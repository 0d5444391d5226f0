using System.Text.RegularExpressions;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the text of a <see cref="PeerSelector"/>.</summary>
/// <remarks>
/// The grammar is unambiguous, even with labels named <c>in</c>, <c>at</c> or <c>on</c>: within a selector's labels, a space only precedes <c>in (</c> and
/// <c>notin (</c>, and the keywords that end the labels are never followed by a parenthesis.
/// </remarks>
internal static partial class PeerSelectorText
{
    private const string Port = "[a-z0-9-]+(?:/[a-z]+)?";
    private const string Attachment = "[a-z0-9.-]+/[a-z0-9.-]+";

    public static PeerSelector Parse(string text)
    {
        if (!text.StartsWith(PeerSelector.SourcePrefix, StringComparison.Ordinal))
            return ParseWithoutPrefix(text);
        return ParseWithoutPrefix(text[PeerSelector.SourcePrefix.Length..]) is { SelectsHosts: true } hosts ? hosts.AsSource() : throw InvalidSelector(text);
    }

    public static bool NamesPods(string text) => SelectorPattern().Match(text).Groups["kind"].Value == "pods";

    private static PeerSelector ParseWithoutPrefix(string text)
    {
        if (text == $"{PeerSelector.ApiServer}")
            return PeerSelector.ApiServer;
        var match = SelectorPattern().Match(text);
        if (!match.Success)
            throw InvalidSelector(text);
        var labels = SelectorText.ReadLabels(match.Groups["labels"].Value);
        if (match.Groups["kind"].Value == "nodes")
        {
            // The group "only" matches the parts that only pods have: namespaces, named ports, a block and attachments.
            return match.Groups["only"].Success ? throw InvalidSelector(text) : PeerSelector.Nodes(labels);
        }
        var selector = PeerSelector.Pods(match.Groups["namespace"] is { Success: true, Value: var ns }
            ? PodScope.InNamespace(ns, labels)
            : PodScope.InNamespaces(SelectorText.ReadLabels(match.Groups["namespaces"].Value), labels));
        if (match.Groups["port"].Success)
            selector = selector.WithPorts(match.Groups["port"].Value.Split(',').Select(port => ReadPort(port) ?? throw InvalidSelector(text)));
        if (match.Groups["block"].Success)
            selector = selector.WithBlock(ReadBlock(match.Groups["block"].Value, match.Groups["except"].Value) ?? throw InvalidSelector(text));
        return match.Groups["attachment"].Success ? selector.WithAttachments(match.Groups["attachment"].Value.Split(',')) : selector;
    }

    private static FormatException InvalidSelector(string text) =>
        new($"'{text}' selects no peers: it must be like 'pods app=web in namespace shop', 'port http/tcp of pods in namespaces team=a' or 'nodes zone=a'");

    private static PortName? ReadPort(string text)
    {
        if (text.IndexOf('/', StringComparison.Ordinal) is var slash && slash < 0)
            return new PortName(text);
        return PortRange.TryParse(text.AsSpan(slash + 1), null, out var protocol) && protocol is { IsAll: true, IsIcmp: false }
            ? new PortName(text[..slash], protocol.Protocol)
            : null;
    }

    private static IpBlock? ReadBlock(string cidr, string except)
    {
        var parts = except.Length == 0 ? [] : except.Split(',');
        return Cidr.TryParse(cidr, null, out var block) && parts.All(part => Cidr.TryParse(part, null, out var inner) && block.Contains(inner))
            ? new IpBlock(block, parts.Select(part => Cidr.Parse(part)))
            : null;
    }

    [GeneratedRegex($@"\A(?<only>port (?<port>{Port}(?:,{Port})*) of )?(?<kind>pods|nodes)(?: (?<labels>{SelectorText.LabelsPattern}))?"
        + $@"(?<only> in namespace (?<namespace>[a-z0-9-]+)| in namespaces (?<namespaces>{SelectorText.LabelsPattern}))?"
        + $@"(?<only> at (?<block>[0-9a-f:.]+/\d+)(?: except (?<except>[0-9a-f:./,]+))?)?(?<only> on (?<attachment>{Attachment}(?:,{Attachment})*))?\z",
        RegexOptions.CultureInvariant)]
    private static partial Regex SelectorPattern();
}
