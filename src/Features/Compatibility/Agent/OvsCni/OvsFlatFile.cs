using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Agent.CniSpec;
using Fabric.Messages.Cni;

namespace Fabric.Compatibility.Agent;

/// <summary>ovs-cni's file of defaults. The CNI binary reads it on the host, and puts its text into the configuration.</summary>
internal static class OvsFlatFile
{
    private static readonly string[] s_keys =
    [
        "bridge", "vlan", "vlan_mode", "trunk", "mtu", "deviceID", "ofport_request", "interface_type", "socket_file", "link_state_check_retries",
        "link_state_check_interval",
    ];

    /// <summary>Like <see cref="ApplyDefaults(JsonElement)"/>, but commands that remove attachments tolerate an invalid file.</summary>
    public static JsonElement ApplyDefaults(CniCommand command, JsonElement json) =>
        ConfigurationReader.ReadOrDefault(command, () => ApplyDefaults(json), json);

    /// <summary>The configuration with the file's values for keys that it lacks.</summary>
    public static JsonElement ApplyDefaults(JsonElement json)
    {
        if (CniJson.Member(json, CniProtocol.OvsCniDefaultsKey) is not { } member)
            return json;
        var text = CniJson.Text(member, CniProtocol.OvsCniDefaultsKey);
        var path = CniJson.String(json, CniProtocol.OvsCniDefaultsPathKey) is { Length: > 0 } named ? named : "ovs.conf";
        JsonElement file;
        try
        {
            file = JsonElement.Parse(text);
        }
        catch (JsonException e)
        {
            throw new CniJsonException("configuration_path", path, $"a file with a JSON object; {CniJson.SyntaxFault(e)}");
        }
        if (file.ValueKind != JsonValueKind.Object)
            throw new CniJsonException("configuration_path", path, "a file with a JSON object");
        var merged = JsonObject.Create(json)!;
        foreach (var key in s_keys.Where(k => IsUnset(json, k) && CniJson.Member(file, k) is not null))
            merged[key] = JsonNode.Parse(file.GetProperty(key).GetRawText());
        return JsonElement.Parse(merged.ToJsonString());
    }

    // As in ovs-cni an empty value counts as missing, but VLAN 0 does not.
    private static bool IsUnset(JsonElement json, string key) => CniJson.Member(json, key) is not { } member
        || member.ValueKind switch
        {
            JsonValueKind.String => member.GetString()!.Length == 0,
            JsonValueKind.Number => key != "vlan" && member.TryGetInt64(out var number) && number == 0,
            JsonValueKind.Array => member.GetArrayLength() == 0,
            _ => false,
        };
}
