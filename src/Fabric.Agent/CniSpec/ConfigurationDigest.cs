using System.Buffers;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>
/// Tells whether a repeated ADD asks for the same attachment. Configurations that differ only in what a runtime may change between two calls have the
/// same digest.
/// </summary>
/// <remarks>
/// SHA-256, lower-case hex, over the configuration with members in ordinal order and without whitespace. It omits members that belong to one call (prevResult,
/// everything under <c>cni.dev/</c>) or to the exchange between runtime and agent (cniVersion, cniVersions, agentSocket, capabilities). Of args, runtimeConfig
/// and CNI_ARGS only the requested MAC and addresses count. The digest is journalled, so changing its form makes every repeated ADD across an upgrade fail with
/// CNI error 105 (attached with another configuration). Settings from a pod's annotations are appended to the digest as text.
/// </remarks>
public static class ConfigurationDigest
{
    private static readonly ImmutableHashSet<string> IgnoredKeys = ImmutableHashSet.Create(
        StringComparer.Ordinal, "prevResult", "cniVersion", "cniVersions", "agentSocket", "capabilities", "args", "runtimeConfig",
        "disableCheck", "disableGC", "loadOnlyInlinedPlugins", CniProtocol.OvsCniDefaultsKey, CniProtocol.OvsCniDefaultsPathKey, CniProtocol.DeviceInfoKey,
        CniProtocol.ShapesIngressKey);

    internal static string Of(JsonElement configuration, MacAddress? mac, ImmutableArray<IpAddress> ips)
    {
        var buffer = new ArrayBufferWriter<byte>(1024);
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteStartObject("configuration");
            foreach (var member in Sorted(configuration).Where(m => !IsIgnored(m.Key)))
            {
                json.WritePropertyName(member.Key);
                Write(json, member.Value);
            }
            json.WriteEndObject();
            json.WriteStartArray("ips");
            foreach (var ip in ips.Order())
                json.WriteStringValue(ip.ToString());
            json.WriteEndArray();
            if (mac is { } address)
                json.WriteString("mac", address.ToString());
            json.WriteEndObject();
        }
        return Convert.ToHexStringLower(SHA256.HashData(buffer.WrittenSpan));
    }

    /// <summary>The digest of a configuration that annotations have extended.</summary>
    internal static string WithAnnotations(
        string digest, AppliedAnnotations applied, MacAddress? mac, ImmutableArray<IpAddress> ips, NetworkName? network)
    {
        if (applied.HasFlag(AppliedAnnotations.Addresses))
            digest += $";addresses={string.Join(",", ips.Order())}";
        if (applied.HasFlag(AppliedAnnotations.Mac))
            digest += $";mac={mac}";
        return applied.HasFlag(AppliedAnnotations.Network) ? digest + $";network={network}" : digest;
    }

    /// <summary>Whether a digest is that of this configuration completed by annotations.</summary>
    internal static bool ExtendsWithAnnotations(string digest, string plain) =>
        digest.Length > plain.Length && digest[plain.Length] == ';' && digest.StartsWith(plain, StringComparison.Ordinal);

    private static bool IsIgnored(string name) => IgnoredKeys.Contains(name) || name.StartsWith("cni.dev/", StringComparison.Ordinal);

    private static void Write(Utf8JsonWriter json, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (var member in Sorted(value))
                {
                    json.WritePropertyName(member.Key);
                    Write(json, member.Value);
                }
                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                    Write(json, item);
                json.WriteEndArray();
                break;
            default:
                value.WriteTo(json);
                break;
        }
    }

    // If a key is repeated, the last value wins, as everywhere else.
    private static SortedDictionary<string, JsonElement> Sorted(JsonElement value)
    {
        var members = new SortedDictionary<string, JsonElement>(StringComparer.Ordinal);
        foreach (var member in value.EnumerateObject())
            members[member.Name] = member.Value;
        return members;
    }
}
