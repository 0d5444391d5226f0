using System.Text.RegularExpressions;

namespace Fabric.History;

/// <summary>The names and ids that a <see cref="Redaction"/> has seen, with their pseudonyms, and the places where free text has names.</summary>
internal sealed partial class KnownNames(Pseudonyms pseudonyms)
{
    public const string GenericKind = "name";

    private const string NamespacedKinds = "(?i:pod|service|endpointslice|[a-z]*(policy|claim)|deployment|[a-z]+set|(cron)?job|secret|configmap)";

    private const string ClusterKinds =
        "Node|Namespace|Network|[A-Za-z]*(Cluster|Admin)[A-Za-z]*Policy|AddressPool|EgressAddress|PodIPPool|BGPPeer|BGPAdvertisement";

    /// <summary>The words that follow a kind in a sentence, in place of a name.</summary>
    private const string NoNames = "(is|was|has|does|can|of|in|on|to|for|with|and|or|that|object)(?![a-z0-9-])";

    private readonly HashSet<string> _namespaces = new(StringComparer.Ordinal);

    public Dictionary<string, string> Replacements { get; } = new(StringComparer.Ordinal);

    /// <summary>Registers the name of a Kubernetes object.</summary>
    /// <returns>The pseudonym.</returns>
    public string LearnObject(string kind, string name) => kind switch
    {
        "Namespace" => MapName("ns", name),
        "Pod" or "Node" or "Service" or "EndpointSlice" => MapName(kind.ToLowerInvariant(), name),
        _ => RedactName(name),
    };

    public string MapName(string kind, string name)
    {
        if (kind == "ns")
            _namespaces.Add(name);
        return Replacements[name] = pseudonyms.MapName(kind, name);
    }

    /// <summary>Replaces a name of no special kind, here and in free text.</summary>
    public string RedactName(string name)
    {
        if (name.All(char.IsAsciiDigit) || Vocabulary.IsDefaultName(name))
            return name;
        var pseudonym = pseudonyms.MapName(GenericKind, name);
        Replacements.TryAdd(name, pseudonym);
        return pseudonym;
    }

    /// <summary>Replaces each name in a key such as <c>NETWORK@VNI</c>.</summary>
    public string RedactNames(string key) => KeyPart().Replace(key, part => RedactName(part.Value));

    /// <summary>Whether a word of a free text stands where a name does: after its kind or its namespace, or in quotes.</summary>
    public bool IsNameAt(string text, int index, string word)
    {
        if (!char.IsAsciiLetterLower(word[0]) || Vocabulary.IsDefaultName(word))
            return false;
        var ns = PrecedingNamespace().Match(text, index).Groups["ns"];
        return ns.Success && _namespaces.Contains(ns.Value) || NamePosition().IsMatch(text, index);
    }

    [GeneratedRegex($"""
        \G((?<=\b({NamespacedKinds})[ ]([a-z0-9-]+)/)
        |(?<=\b({NamespacedKinds})[ ])(?=[a-z0-9-]+/[a-z])
        |(?<=\b({ClusterKinds})[ ])(?!{NoNames})
        |(?<=')(?=[a-z0-9.-]+'))
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex NamePosition();

    [GeneratedRegex(@"\G(?<=(?<ns>[a-z0-9-]+)/)")]
    private static partial Regex PrecedingNamespace();

    [GeneratedRegex($@"\b((?<kind>{NamespacedKinds}) (?<ns>[a-z0-9-]+)/|(?<kind>{ClusterKinds}) (?!{NoNames}))(?<name>[a-z0-9]([a-z0-9.-]*[a-z0-9])?)",
        RegexOptions.ExplicitCapture)]
    public static partial Regex ObjectReferences();

    /// <summary>NAME or NAMESPACE/NAME.</summary>
    [GeneratedRegex("^([a-z][a-z0-9-]*/)?[a-z][a-z0-9.-]*$")]
    public static partial Regex ObjectName();

    [GeneratedRegex("[^/@]+")]
    private static partial Regex KeyPart();
}
