using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>The variables of a container's <c>env</c> that choose an HTTP proxy. All others are skipped unread, because they may be secret.</summary>
/// <param name="Proxy">The first of HTTP_PROXY, HTTPS_PROXY and ALL_PROXY, in either case.</param>
[JsonConverter(typeof(ProxyVariablesConverter))]
public sealed record ProxyVariables(string Proxy, string? NoProxy);

public sealed class ProxyVariablesConverter : JsonConverter<ProxyVariables>
{
    private static readonly string[] s_proxyNames = ["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];

    /// <returns>Null if no proxy is set.</returns>
    public override ProxyVariables? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var (proxy, noProxy) = ((string?)null, (string?)null);
        var entries = reader;
        reader.TrySkip();
        if (entries.TokenType != JsonTokenType.StartArray)
            return null;
        while (entries.Read() && entries.TokenType == JsonTokenType.StartObject)
        {
            var name = Find(entries, "name"u8);
            if (IsProxy(ref name))
                proxy ??= ValueOf(entries);
            else if (name.TokenType == JsonTokenType.String && (name.ValueTextEquals("NO_PROXY"u8) || name.ValueTextEquals("no_proxy"u8)))
                noProxy ??= ValueOf(entries);
            entries.TrySkip();
        }
        return proxy is null ? null : new ProxyVariables(proxy, noProxy);
    }

    public override void Write(Utf8JsonWriter writer, ProxyVariables value, JsonSerializerOptions options) =>
        new JsonArray(new JsonObject { ["name"] = "HTTP_PROXY", ["value"] = value.Proxy }, new JsonObject { ["name"] = "NO_PROXY", ["value"] = value.NoProxy })
            .WriteTo(writer);

    private static bool IsProxy(ref Utf8JsonReader name)
    {
        foreach (var candidate in s_proxyNames)
        {
            if (name.TokenType == JsonTokenType.String && name.ValueTextEquals(candidate))
                return true;
        }
        return false;
    }

    private static string? ValueOf(Utf8JsonReader entry) =>
        Find(entry, "value"u8) is { TokenType: JsonTokenType.String } value && value.GetString() is [_, ..] text ? text : null;

    /// <returns>A reader at the property's value, or at the object's end.</returns>
    private static Utf8JsonReader Find(Utf8JsonReader entry, ReadOnlySpan<byte> property)
    {
        while (entry.Read() && entry.TokenType == JsonTokenType.PropertyName)
        {
            var isFound = entry.ValueTextEquals(property);
            entry.Read();
            if (isFound)
                break;
            entry.TrySkip();
        }
        return entry;
    }
}
