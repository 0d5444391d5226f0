using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.CniSpec;
using Fabric.Messages.Cni;
using Fabric.Ovs.Ovsdb;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads the keys of an ovs-cni configuration, and the <c>CNI_ARGS</c> keys that ovs-cni supports.</summary>
internal static class OvsNetworkReader
{
    /// <summary>The bridge that OVN attaches logical ports to.</summary>
    private const string IntegrationBridge = "br-int";

    private const int MaxVlan = 4095;

    // ovs-cni's defaults for the number of link checks and the interval between them.
    private const int DefaultRetries = 5, DefaultIntervalMs = 600;

    private static readonly string[] s_modes = ["access", "trunk", "native-untagged", "native-tagged", "dot1q-tunnel"];

    /// <param name="json">The configuration, completed by <see cref="OvsFlatFile"/>.</param>
    /// <param name="args"><c>CNI_ARGS</c>, which wins over <c>args.cni</c> here.</param>
    public static OvsNetwork Read(CniCommand command, JsonElement json, string args, JsonElement? cniArgs)
    {
        var database = ReadDatabase(command, json);
        if (ConfigurationReader.IsTeardown(command))
            return new OvsNetwork("", database, "trunk", null, [], null, "", "", false, null, "", 0);
        var logicalPort = Arg(args, "OvnPort") ?? FromArgsCni(cniArgs, "ovnPort");
        var device = DeviceId(json);
        var bridge = CniJson.String(json, "bridge");
        if (bridge.Length == 0 && (device.Length == 0 || logicalPort is not null))
        {
            bridge = logicalPort is not null
                ? IntegrationBridge
                : throw new CniJsonException("bridge", CniJson.Member(json, "bridge")?.GetRawText(), "the name of a bridge of Open vSwitch");
        }
        var (mode, tag, trunks) = Vlans(json);
        return new OvsNetwork(
            bridge, database, mode, tag, trunks,
            CniJson.Int(json, "ofport_request", 0, 65279) is > 0 and var ofPort ? ofPort : null,
            CniJson.String(json, "interface_type"), device, IsVdpa(json), logicalPort, Arg(args, "K8S_POD_UID") ?? "", LinkUpTimeoutMs(json));
    }

    /// <summary>The value of a <c>CNI_ARGS</c> key, which is case-insensitive; null if it is missing or empty.</summary>
    public static string? Arg(string args, string key) => args.Split(';', StringSplitOptions.TrimEntries)
        .Where(pair => pair.Length > key.Length + 1 && pair[key.Length] == '=' && pair.StartsWith(key, StringComparison.OrdinalIgnoreCase))
        .Select(pair => pair[(key.Length + 1)..]).FirstOrDefault();

    private static string? FromArgsCni(JsonElement? cniArgs, string key) =>
        ConfigurationReader.FromArgsCni(cniArgs, key) is { ValueKind: JsonValueKind.String } member && member.GetString() is { Length: > 0 } text ? text : null;

    private static string DeviceId(JsonElement json)
    {
        if (CniJson.String(json, "deviceID") is not { Length: > 0 } text)
            return "";
        var address = text.ToLowerInvariant();
        return PciAddressRule.IsValid(address) ? address : throw CniJson.Invalid("deviceID", json.GetProperty("deviceID"), PciAddressRule.Description);
    }

    /// <summary>Reads the device plugin's device information (Network Plumbing Working Group, Device Information Specification).</summary>
    private static bool IsVdpa(JsonElement json)
    {
        const string Key = "runtimeConfig.CNIDeviceInfoFile";
        if (CniJson.Object(json, "runtimeConfig") is { } runtime)
            _ = CniJson.String(runtime, "CNIDeviceInfoFile", "runtimeConfig.");
        var text = CniJson.String(json, CniProtocol.DeviceInfoKey);
        if (text.Length == 0)
            return false;
        try
        {
            using var info = JsonDocument.Parse(text);
            return info.RootElement.ValueKind == JsonValueKind.Object
                ? CniJson.String(info.RootElement, "type", Key + ": ") == "vdpa"
                : throw new CniJsonException(Key, null, "a file that contains a JSON object");
        }
        catch (JsonException e)
        {
            throw new CniJsonException(Key, null, $"a file that contains valid JSON: {e.Message}");
        }
    }

    /// <summary>Like <see cref="ReadDatabase(JsonElement)"/>, but teardown commands use the agent's own database if the endpoint is invalid.</summary>
    public static string ReadDatabase(CniCommand command, JsonElement json) => ConfigurationReader.ReadOrDefault(command, () => ReadDatabase(json), "");

    /// <summary>The endpoint of <c>socket_file</c>; a path without a scheme is a Unix socket.</summary>
    public static string ReadDatabase(JsonElement json)
    {
        const string Key = "socket_file";
        if (CniJson.Member(json, Key) is not { } member || CniJson.Text(member, Key) is not { Length: > 0 } text)
            return "";
        var endpoint = text.StartsWith('/') ? "unix:" + text : text;
        try
        {
            return OvsdbEndpoint.Parse(endpoint).ToString();
        }
        catch (FormatException) when (endpoint.StartsWith("ssl:", StringComparison.Ordinal))
        {
            throw CniJson.Invalid(Key, member, "unix:/PATH or tcp:HOST:PORT: Fabric has no certificate for TLS client authentication");
        }
        catch (FormatException)
        {
            throw CniJson.Invalid(Key, member, "unix:/PATH, tcp:HOST:PORT or a socket's absolute path");
        }
    }

    private static int LinkUpTimeoutMs(JsonElement json)
    {
        const int MaxTimeoutMs = 600_000;
        var retries = CniJson.Int(json, "link_state_check_retries", 0, 1000) is > 0 and var r ? r : DefaultRetries;
        var interval = CniJson.Int(json, "link_state_check_interval", 0, MaxTimeoutMs) is > 0 and var i ? i : DefaultIntervalMs;
        return (int)Math.Min(MaxTimeoutMs, (long)retries * interval);
    }

    private static (string Mode, int? Tag, ImmutableArray<int> Trunks) Vlans(JsonElement json)
    {
        var tag = CniJson.Int(json, "vlan", 0, MaxVlan);
        var trunks = Trunks(json);
        // As in ovs-cni, a trunk has no tag, even if both are given.
        if (CniJson.Member(json, "vlan_mode") is not { } member || CniJson.Text(member, "vlan_mode") is not { Length: > 0 } mode)
            return tag is null || !trunks.IsEmpty ? ("trunk", null, trunks) : ("access", tag, []);
        if (!s_modes.Contains(mode, StringComparer.Ordinal))
            throw CniJson.Invalid("vlan_mode", member, string.Join(", ", s_modes[..^1]) + $" or {s_modes[^1]}");
        if (mode == "trunk")
            return (mode, null, trunks);
        if (tag is null)
            throw new CniJsonException("vlan", null, $"the VLAN's number, which vlan_mode {mode} needs");
        return mode == "access" && !trunks.IsEmpty
            ? throw CniJson.Invalid("trunk", json.GetProperty("trunk"), "absent with vlan_mode access: such a port has one VLAN")
            : (mode, tag, trunks);
    }

    private static ImmutableArray<int> Trunks(JsonElement json)
    {
        var vlans = new SortedSet<int>();
        foreach (var item in CniJson.Array(json, "trunk"))
        {
            if (item.ValueKind != JsonValueKind.Object)
                throw CniJson.Invalid("trunk", item, "a list of {\"id\": …} and {\"minID\": …, \"maxID\": …}");
            var (id, first, last) = (Vlan(item, "id"), Vlan(item, "minID"), Vlan(item, "maxID"));
            if (first > last)
                throw CniJson.Invalid("trunk", item, "a range whose minID is not above its maxID");
            if (id is { } vlan)
                vlans.Add(vlan);
            // As in ovs-cni, a range with only one bound is ignored.
            if (first is { } from && last is { } to)
                vlans.UnionWith(Enumerable.Range(from, to - from + 1));
        }
        // Reject a list that yields no VLAN: Open vSwitch reads empty trunks as all VLANs.
        return vlans.Count == 0 && CniJson.Array(json, "trunk").Any()
            ? throw CniJson.Invalid("trunk", json.GetProperty("trunk"), "a list with at least one id, or one range with minID and maxID")
            : [.. vlans];
    }

    private static int? Vlan(JsonElement item, string name) => CniJson.Int(item, name, 0, MaxVlan, "trunk.");
}
