using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Replaces names, labels, ids and addresses by pseudonyms, in a journal's copy or in any text.</summary>
/// <remarks>
/// Known names of pods, nodes and so on get a pseudonym with their kind as prefix. Any other word is kept only if it is in the <see cref="Vocabulary"/>, and
/// does not stand where a name does. Not thread-safe.
/// </remarks>
public sealed partial class Redaction(Pseudonyms pseudonyms) : IJournalRewriter
{
    private const string CausePrefix = "cause: ";

    /// <summary>The maximum number of digits between two colons of an IPv6 address.</summary>
    private const int MaxGroupLength = 4;

    private readonly KnownNames _names = new(pseudonyms);
    private readonly Dictionary<long, long> _textIds = [];
    private readonly Dictionary<long, long> _causeIds = [];
    private PayloadRedactor? _payloads;

    /// <summary>What is replaced besides addresses: nothing, words outside the vocabulary, also unknown compounds, or also ids and names.</summary>
    private enum Replace
    {
        Nothing,
        Unknown,
        UnknownAndCompounds,
        UnknownAndNames,
    }

    /// <param name="secret">The same secret gives the same pseudonyms. If null, a random key is used.</param>
    public static Redaction WithKey(string? secret) =>
        new(new Pseudonyms(secret is null ? RandomNumberGenerator.GetBytes(32) : SHA256.HashData(Encoding.UTF8.GetBytes(secret))));

    /// <summary>Registers a name that appears in no journal, so that <see cref="Redact"/> replaces it.</summary>
    /// <param name="kind">As in the pseudonym: <c>pod</c>, <c>ns</c>, <c>node</c>, <c>host</c>, <c>service</c> or <c>endpointslice</c>.</param>
    /// <returns>The pseudonym.</returns>
    public string Learn(string kind, string name) => _names.MapName(kind, name);

    /// <summary>The same for a Kubernetes object of any kind.</summary>
    public string LearnObject(string kind, string name) => _names.LearnObject(kind, name);

    /// <summary>Keeps a node's gateways at their offsets in its pod CIDR. Call it before anything is redacted.</summary>
    public void LearnPodCidr(Cidr block) => pseudonyms.LearnBlockSize(block);

    /// <summary>Replaces addresses, ids and the names learned so far in any text, such as a line of a log.</summary>
    /// <remarks>Method signatures in stack traces are kept: they contain no user data, and their words are not in the vocabulary.</remarks>
    public string Redact(string text) => ReplaceParts(text, StackFrame(), part => CookieText().Replace(RedactText(part), RedactCookie), frame => frame.Value);

    /// <summary>Redacts a string in a Kubernetes object. Its keywords begin with a capital, so a lower-case word is a name.</summary>
    public string RedactField(string text)
    {
        var redacted = Redact(text);
        var isKeptName = redacted == text && KnownNames.ObjectName().IsMatch(text) && !Vocabulary.IsDefaultName(text);
        return isKeptName ? RedactLabel(text) : redacted;
    }

    /// <summary>Replaces a label value, even if it is a common word.</summary>
    public string RedactLabel(string value) => pseudonyms.MapName(KnownNames.GenericKind, value);

    /// <summary>Replaces whatever Fabric does not print in a text without names, such as a label's key.</summary>
    public string RedactKeywords(string text) => RedactText(text, Replace.UnknownAndCompounds);

    /// <summary>Replaces addresses and words outside the vocabulary. Learned names that are common words are kept.</summary>
    internal string RedactIdentifier(string text) => RedactText(text, Replace.Unknown);

    /// <summary>Redacts JSON according to the type that it was serialized from.</summary>
    public ReadOnlyMemory<byte> RedactJson(ReadOnlyMemory<byte> json, JsonTypeInfo? type) => (_payloads ??= new PayloadRedactor(this)).Redact(json, type);

    public void Prescan(EventEnvelope e) => RewriteEvent(e);

    public void Prescan(Snapshot snapshot) => RewriteSnapshot(snapshot);

    public InternedText RewriteText(InternedText text)
    {
        if (text.Text.StartsWith(CausePrefix, StringComparison.Ordinal)
            && PersistenceId.TryParse(text.Text.AsSpan(CausePrefix.Length), null, out var entity))
        {
            var cause = CookieCause.Of(Stream(entity));
            return new InternedText(cause.Id, cause.Text);
        }
        // A flow's text contains no names: replace only addresses and the owner id in its cookie.
        var redacted = InternedText.Of(CookieText().Replace(RedactText(text.Text, Replace.Nothing), RedactCookie));
        _textIds[text.Id] = redacted.Id;
        return redacted;
    }

    public EventEnvelope RewriteEvent(EventEnvelope e) => e with
    {
        Stream = Stream(e.Stream),
        CommitId = RedactCommit(e.CommitId),
        Causation = e.Causation is { } cause ? new Causation(Stream(cause.Stream), cause.SequenceNr) : null,
        ObjectRef = RedactObject(e.ObjectRef),
        Payload = RedactJson(e.Payload, StoredTypes.Find(e.Manifest)),
        Event = null,
    };

    public Snapshot RewriteSnapshot(Snapshot snapshot) => snapshot with { Payload = RedactJson(snapshot.Payload, StoredTypes.Find(snapshot.Manifest)) };

    private CommitId RedactCommit(CommitId commit) => commit with { Writer = RedactNode(commit.Writer) };

    public PersistenceId Stream(PersistenceId stream)
    {
        var redacted = stream.Kind switch
        {
            "port" => new PersistenceId(stream.Kind, RedactAttachment(stream.Key)),
            _ when IsPerNode(stream) => new PersistenceId(stream.Kind, RedactNode(stream.Key)),
            ClusterObserver.PersistenceKind when PersistenceId.TryParse(stream.Key, null, out var source) => ClusterObserver.Id(Stream(source)),
            // tunnel/PEER, or tunnel/NETWORK/PEER in a virtual network.
            "tunnel" when stream.Key.LastIndexOf('/') + 1 is var peer =>
                new PersistenceId(stream.Kind, _names.RedactNames(stream.Key[..peer]) + RedactNode(stream.Key[peer..])),
            "followed" => new PersistenceId(stream.Kind, RedactIdentifier(stream.Key)),
            _ => new PersistenceId(RedactIdentifier(stream.Kind), _names.RedactNames(stream.Key)),
        };
        if (redacted != stream)
            _causeIds.TryAdd(CookieCause.Of(stream).Id, CookieCause.Of(redacted).Id);
        // Flow cookies may refer to this node's streams in feature journals, so map those too.
        foreach (var journal in stream.Kind == AgentLifecycle.PersistenceKind && redacted != stream ? FeatureJournal.All : [])
            Stream(new PersistenceId(journal.Events.StreamKind!, stream.Key));
        return redacted;
    }

    private static bool IsPerNode(PersistenceId stream) =>
        stream.Kind is AgentLifecycle.PersistenceKind or NodeNetworks.PersistenceKind
        || InstalledFeatures.Of<FeatureEvents>().Any(f => f.StreamKind == stream.Kind);

    private string RedactNode(string name) => _names.MapName("node", name);

    private string RedactId(string id) => id.Length == 0 ? id : _names.Replacements[id] = pseudonyms.MapId(id);

    // CONTAINER/IFNAME
    private string RedactAttachment(string text) =>
        text.IndexOf('/') is > 0 and var end ? RedactId(text[..end]) + _names.RedactNames(text[end..]) : RedactId(text);

    private ObjectRef? RedactObject(ObjectRef? o) => o is null ? null : o with
    {
        Kind = RedactIdentifier(o.Kind), Namespace = _names.MapName("ns", o.Namespace), Name = _names.LearnObject(o.Kind, o.Name), Uid = RedactId(o.Uid),
    };

    /// <summary>A flow's cookie identifies its cause (the owning entity) by a number derived from that entity's name, so it must change too.</summary>
    private string RedactCookie(Match match)
    {
        var bits = ulong.Parse(match.Groups["bits"].Value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        // Keep a foreign cookie. Also keep that of a bridge or gateway flow, unless its owner's name has a pseudonym.
        if (!Cookie.TryRead(bits, out var cookie) || cookie.Kind is FlowKind.Bridge or FlowKind.Gateway && !_causeIds.ContainsKey((long)cookie.OwnerId))
            return match.Value;
        var cause = _causeIds.GetValueOrDefault((long)cookie.OwnerId, pseudonyms.MapTextId((long)cookie.OwnerId) & (long)Cookie.MaxOwnerId);
        return $"cookie={new Cookie(cookie.Kind, (ulong)cause)}";
    }

    /// <summary>Redacts free text token by token.</summary>
    private string RedactText(string text, Replace replace = Replace.UnknownAndNames)
    {
        var withoutHex = EndpointNumber().Replace(LoadedVtep().Replace(text, RedactVtep), number => pseudonyms.MapId(number.Value));
        return Token().Replace(withoutHex, match => RedactToken(withoutHex, match, replace));
    }

    private string RedactToken(string text, Match match, Replace replace)
    {
        var token = match.Value;
        if (match.Groups["mac"].Success && MacAddress.TryParse(token, null, out var mac))
            return pseudonyms.MapMac(mac).ToString();
        if (match.Groups["ip"].Success)
            return RedactAddress(token, replace);
        if (replace == Replace.Nothing)
            return token;
        if (match.Groups["id"].Success)
            return replace == Replace.UnknownAndNames ? RedactId(token) : token;
        var word = _names.Replacements.ContainsKey(token) ? token : token.TrimEnd('.');
        if (replace == Replace.UnknownAndNames && _names.Replacements.TryGetValue(word, out var replacement))
            return replacement + token[word.Length..];
        var isKnown = replace == Replace.Unknown ? Vocabulary.Covers(word) : Vocabulary.Prints(word);
        var isKept = isKnown && !(replace == Replace.UnknownAndNames && _names.IsNameAt(text, match.Index, word));
        return (isKept ? word : pseudonyms.MapName(KnownNames.GenericKind, word)) + token[word.Length..];
    }

    private string RedactVtep(Match match) =>
        $"{pseudonyms.MapAddress(IpAddress.V4(uint.Parse(match.Value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture))).Bits:x}";

    /// <summary>Redacts ADDRESS or ADDRESS/PREFIX. If a CIDR has no host bits set, neither has its pseudonym.</summary>
    private string RedactAddress(string token, Replace replace)
    {
        var end = token.IndexOf('/') is > 0 and var slash ? slash : token.Length;
        if (!IpAddress.TryParse(token.AsSpan(0, end), null, out var address))
            return RedactLookalike(token, replace);
        var redacted = pseudonyms.MapAddress(address);
        return Cidr.TryParse(token, null, out var cidr) ? $"{new Cidr(redacted, cidr.PrefixLength)}" : $"{redacted}{token[end..]}";
    }

    /// <summary>Redacts text that has only the characters of an address, such as a time. It may contain an address or an id.</summary>
    private string RedactLookalike(string token, Replace replace)
    {
        // In a sentence, punctuation may follow an IPv6 address.
        if (token is [_, .., ':' or '.'])
            return RedactAddress(token[..^1], replace) + token[^1];
        var lastColon = token.LastIndexOf(':');
        if (lastColon < 0)
            return token;
        // An IPv6 address and a port, without brackets.
        if (IpAddress.TryParse(token.AsSpan(0, lastColon), null, out var address))
            return $"{pseudonyms.MapAddress(address)}:{RedactText(token[(lastColon + 1)..], replace)}";
        return string.Join(':', token.Split(':').Select(part => part.Length > MaxGroupLength ? RedactText(part, replace) : part));
    }

    /// <summary>Matches the VTEP in an OpenFlow learn action, which is printed as a hexadecimal number.</summary>
    [GeneratedRegex("(?<=load:0x)[0-9a-f]{1,8}(?=->NXM_NX_TUN_IPV4_DST)")]
    private static partial Regex LoadedVtep();

    /// <summary>Matches all but the first digit of an endpoint's number in a flow. It is a hash of the address, which is short enough to be guessed.</summary>
    [GeneratedRegex("(?<=reg9=0x[89a-f])[0-9a-f]{7}|(?<=set_field:0x[89a-f])[0-9a-f]{7}(?=->reg9)")]
    private static partial Regex EndpointNumber();

    [GeneratedRegex(@"   at (Fabric|Akka|System|Microsoft)\.[\w.<>`|+,\[\]]+\([\w `&*,\[\]]*\)", RegexOptions.ExplicitCapture)]
    private static partial Regex StackFrame();

    [GeneratedRegex("cookie=0x(?<bits>[0-9a-f]{1,16})")]
    private static partial Regex CookieText();

    // An address may follow a word and a colon (set_field:), and precede a port.
    // A run of 12 or more hexadecimal digits is an id, except a version's commit and the name of a pod's host interface, which journals keep.
    // Shorter ids are known from the streams' names.
    [GeneratedRegex("""
        (?:(?<![0-9a-fA-F:])|(?<=[g-zG-Z_][A-Za-z]*:))(?<mac>([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2})(?!:?[0-9a-fA-F])
        |(?<![0-9.])(?<ip>[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+(/[0-9]+(?![0-9]|\.[0-9]))?)
        |(?:(?<![0-9a-fA-F:.])|(?<=[g-zG-Z_][A-Za-z]*:))(?<ip>[0-9a-fA-F]{0,4}:[0-9a-fA-F]{0,4}:[0-9a-fA-F:.]*(/[0-9]+)?)(?![0-9a-fA-F:])
        |(?<id>(?<![0-9A-Za-z]|[0-9]\.[0-9]+\+)(?!fab[0-9a-f]{12}\b)[0-9a-f]{12,}(?![0-9A-Za-z]))
        |(?<name>[0-9\p{L}][0-9\p{L}.-]*)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Token();
}
