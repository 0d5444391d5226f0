using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

public sealed partial class Redaction
{
    /// <summary>Properties whose values are Fabric's own words or identifiers. They never get the pseudonym of a pod that has the same name.</summary>
    private static readonly HashSet<string> s_words = new(StringComparer.Ordinal)
    {
        "bootId", "bridge", "code", "configurationDigest", "datapathType", "digest", "gateway", "hlc", "hostInterface", "interfaceUuid",
        "bfd", "ipamPlugin", "kind", "manifest", "mode", "network", "overlay", "portName", "source", "stage", "state", "tunnelPort", "version",
    };

    /// <param name="kind">The stream's; or <c>pod</c> for a pod by itself.</param>
    private ReadOnlyMemory<byte> Payload(ReadOnlyMemory<byte> payload, string kind)
    {
        using var document = JsonDocument.Parse(payload);
        var output = new ArrayBufferWriter<byte>(payload.Length + 64);
        using (var writer = new Utf8JsonWriter(output, new JsonWriterOptions { SkipValidation = true }))
            Write(writer, document.RootElement, kind is ServiceEvents.Kind or "pod" ? kind : "", "");
        return output.WrittenMemory;
    }

    /// <param name="name">The property that holds the value, or the list that the value is in.</param>
    /// <param name="owner">The property that holds the enclosing object.</param>
    private void Write(Utf8JsonWriter writer, JsonElement value, string name, string owner)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var property in value.EnumerateObject())
                {
                    writer.WritePropertyName(Key(property.Name, name));
                    Write(writer, property.Value, property.Name, name);
                }
                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                    Write(writer, item, name, owner);
                writer.WriteEndArray();
                break;
            case JsonValueKind.String:
                writer.WriteStringValue(Value(value.GetString()!, name, owner));
                break;
            // Services have no texts: their numbers are those of frontends.
            case JsonValueKind.Number when name is "added" or "removed" or "programmed" && owner != ServiceEvents.Kind && value.TryGetInt64(out var text):
                writer.WriteNumberValue(_texts.GetValueOrDefault(text, pseudonyms.Number(text)));
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }

    private string Value(string text, string name, string owner) => (name, owner) switch
    {
        ("namespace", _) => Known("ns", text),
        ("name", "pod" or "pods") or ("pod", "source" or "target") => Known("pod", text),
        ("name", "service") when text.Split('/') is [var ns, var service] => $"{Known("ns", ns)}/{Known("service", service)}",
        (_, "labels") or ("workload", _) => RedactLabel(text),
        ("labels", _) => Selector(text),
        ("network", _) => Network(text),
        ("name", "frontends" or "holder") => Known("service", text),
        ("added" or "left", "payload") or ("nodes", "state") or ("among", _) => Node(text),
        _ when ServiceEndpoint.TryParse(text, null, out var endpoint) => $"{endpoint with { Address = pseudonyms.Address(endpoint.Address) }}",
        ("node" or "peer" or "removedPeers" or "affectedPeers", _) => Node(text),
        ("publicKey" or "ownKey" or "peerKey" or "expiredKey", _) => text,
        ("uid" or "nodeUid" or "peerUid" or "objectUid", _) => Id(text),
        ("set" or "removedSets" or "peers", _) => Selector(text),
        ("freedPods", _) => PodKey(text),
        ("because" or "description", _) => Description(text),
        ("attachment" or "attachments", _) or (_, "holders") => Attachment(text),
        _ when PersistenceIdOf(text) is { } stream => Stream(stream).Value,
        _ => Sentence(text, s_words.Contains(name) ? Replace.Unknown : Replace.UnknownAndNames),
    };

    /// <summary>A state's maps have attachments, streams, addresses or nodes as property names, which need pseudonyms too.</summary>
    private string Key(string key, string owner) => owner switch
    {
        _ when IpAddress.TryParse(key, null, out _) => Address(key),
        "barred" or "failed" or "members" or "joined" or "byPeer" => Node(key),
        // The cluster's states have nodes' uids there, and a port's state has streams.
        "former" or "assigned" or "holdings" when !key.Contains('/') => Id(key),
        "ports" => Stream(new PersistenceId("port", key)).Key,
        "held" => Attachment(key),
        "pods" => PodKey(key),
        "sets" => Selector(key),
        "tunnels" => Stream(new PersistenceId("tunnel", key)).Key,
        "labels" => RedactIdentifier(key),
        _ when PersistenceIdOf(key) is { } stream => Stream(stream).Value,
        _ when key.Contains('.') || key.Contains(':') => Sentence(key),
        _ => RedactIdentifier(key),
    };

    /// <summary>The cookies of a virtual network's flows follow from its name.</summary>
    private string Network(string name) =>
        NetworkName.TryParse(name, null, out _) ? Stream(new PersistenceId(Owners.NetworkKind, name)).Key : RedactIdentifier(name);

    /// <summary><c>NAMESPACE/NAME</c>, and <c>@NETWORK</c> on a virtual network.</summary>
    private string PodKey(string key) => key.Split('/') is [var ns, var name]
        ? $"{Known("ns", ns)}/{Known("pod", name.Split('@')[0])}{(name.IndexOf('@') is > 0 and var network ? RedactIdentifier(name[network..]) : "")}"
        : RedactIdentifier(key);

    /// <summary>A selector, such as the name of a set. Its labels get the same pseudonyms as in objects.</summary>
    private string Selector(string text) => ReplaceParts(text, SelectorValues(), RedactIdentifier, match =>
        string.Join(',', match.Value.Split(',').Select(value => match.Groups["ns"].Success ? Known("ns", value) : RedactLabel(value))));

    /// <summary>An object that a sentence names need not be known from elsewhere.</summary>
    private string Description(string text) => ReplaceParts(text, Objects(), part => Sentence(part), match =>
    {
        var ns = match.Groups["ns"] is { Success: true, Value: var its } ? $"{Known("ns", its)}/" : "";
        var (kind, name) = (match.Groups["kind"].Value, match.Groups["name"].Value);
        return $"{RedactIdentifier(kind)} {ns}{kind switch
        {
            "Pod" => Known("pod", name),
            "Node" => Known("node", name),
            "Namespace" => Known("ns", name),
            // Without a namespace, the word behind it is none of its names.
            "Service" or "EndpointSlice" when ns.Length > 0 => Known(kind.ToLowerInvariant(), name),
            _ => Sentence(name),
        }}";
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

    [GeneratedRegex(@"\b(?<kind>Pod|Node|Namespace|Service|EndpointSlice|[A-Za-z]*NetworkPolicy) ((?<ns>[a-z0-9-]+)/)?(?<name>[a-z0-9]([a-z0-9.-]*[a-z0-9])?)",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Objects();

    private static PersistenceId? PersistenceIdOf(string text) =>
        text.AsSpan().ContainsAny(" #") || !PersistenceId.TryParse(text, null, out var stream)
            || stream.Kind is not ("port" or "tunnel" or ClusterObserver.PersistenceKind) && !IsPerNode(stream) ? null : stream;
}
