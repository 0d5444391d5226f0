using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>Parses a CNI network configuration in Fabric's format. Features register subclasses for the formats of other CNI plugins.</summary>
/// <remarks>Has no state, and is called on any thread. An invalid key is a <see cref="CniJsonException"/>.</remarks>
public class ConfigurationReader
{
    public static ConfigurationReader Default { get; } = new();

    /// <param name="type">The configuration's <c>type</c>.</param>
    public virtual bool Serves(string type) => true;

    public virtual CniConfiguration Read(ConfigurationInput input)
    {
        var (command, json) = (input.Command, input.Json);
        var mac = ReadOrDefault(command, () => Mac(input), null);
        var ips = ReadOrDefault(command, () => Ips(input), []);
        // A DEL must succeed with any configuration that the runtime has cached.
        var runtime = command == CniCommand.Add ? Runtime(input) : RuntimeConfig.None;
        return new CniConfiguration(
            input.Version,
            input.Name,
            input.Type,
            CniJson.String(json, "agentSocket"),
            ReadOrDefault(command, () => Mtu(input), 0),
            ReadOrDefault(command, () => Ipam(json), null),
            mac,
            ips,
            ReadOrDefault(command, () => CniJson.Dns(json, ""), CniDns.Empty),
            PrevResult(command, json),
            runtime.AppendTo(ConfigurationDigest.Of(json, mac, ips)),
            input.Frame.Stdin,
            ReadOrDefault(command, () => VirtualNetwork(json), null),
            ReadOrDefault(command, () => CniJson.String(json, "network").Length > 0, false))
        {
            Runtime = runtime,
        };
    }

    protected virtual RuntimeConfig Runtime(ConfigurationInput input) => RuntimeConfigReader.Read(
        input.Runtime, CniJson.Member(input.Json, CniProtocol.ShapesIngressKey) is null || CniJson.Bool(input.Json, CniProtocol.ShapesIngressKey));

    /// <summary>Whether the call only removes. It must succeed with any cached configuration, and after an ADD that was refused.</summary>
    public static bool IsTeardown(CniCommand command) => command is CniCommand.Del or CniCommand.Gc;

    /// <summary>Reads a value that only ADD and CHECK need. DEL and GC treat an invalid value as missing.</summary>
    public static T ReadOrDefault<T>(CniCommand command, Func<T> read, T fallback)
    {
        try
        {
            return read();
        }
        catch (CniJsonException) when (IsTeardown(command))
        {
            return fallback;
        }
    }

    /// <summary>
    /// The key <c>network</c>. It is separate from <c>name</c>, so that several CNI configurations can attach to one virtual network.
    /// </summary>
    private static NetworkName? VirtualNetwork(JsonElement json)
    {
        if (CniJson.Member(json, "network") is not { } member || CniJson.Text(member, "network") is "" or VtepMesh.DefaultNetwork)
            return null;
        if (!NetworkName.TryParse(member.GetString(), null, out var network))
            throw CniJson.Invalid("network", member, "a virtual network's name, as fabric network list shows it");
        return Ipam(json) is { } ipam
            ? throw new CniJsonException("ipam.type", $"\"{ipam.Type}\"", "absent if network is set: a virtual network assigns its addresses itself")
            : network;
    }

    protected virtual int Mtu(ConfigurationInput input)
    {
        var mtu = CniJson.Int(input.Json, "mtu", 0, 65535) ?? 0;
        // Every IPv4 link carries 68 bytes (RFC 791). The fabric's MTU is the real upper limit, and is not known here.
        return mtu is 0 or >= 68
            ? mtu
            : throw CniJson.Invalid("mtu", input.Json.GetProperty("mtu"), "0 (the fabric's) or an integer from 68 to 65535");
    }

    private static CniIpam? Ipam(JsonElement json)
    {
        if (CniJson.Object(json, "ipam") is not { } ipam)
            return null;
        var type = CniJson.String(ipam, "type", "ipam.");
        if (type.Length == 0)
        {
            // {} is how configurations say "none"; keys without a type are a mistake.
            return ipam.EnumerateObject().All(m => m.NameEquals("type"))
                ? null
                : throw new CniJsonException("ipam.type", CniJson.Member(ipam, "type")?.GetRawText(), "an IPAM plugin's file name");
        }
        if (type.Contains('/') || type.Contains('\0'))
            throw CniJson.Invalid("ipam.type", ipam.GetProperty("type"), "a file name without '/'");
        return new CniIpam(type, ipam.GetRawText());
    }

    private MacAddress? Mac(ConfigurationInput input) =>
        input.Runtime is { } r && CniJson.Member(r, "mac") is { } mac && CniJson.Text(mac, "runtimeConfig.mac").Length > 0
            ? ParseMac(mac, "runtimeConfig.mac")
            : ArgsMac(input);

    // A plugin that understands args ignores the same key of CNI_ARGS (CONVENTIONS.md of the CNI project).
    protected virtual MacAddress? ArgsMac(ConfigurationInput input) =>
        FromArgsCni(input.ArgsCni, "mac") is { ValueKind: JsonValueKind.String } member && member.GetString()!.Length > 0
            ? ParseMac(member, "args.cni.mac")
            : input.Args.Mac;

    private static MacAddress ParseMac(JsonElement json, string key) =>
        MacRule.TryParse(json.GetString()!, out var mac) ? mac : throw CniJson.Invalid(key, json, MacRule.Text);

    protected virtual ImmutableArray<IpAddress> Ips(ConfigurationInput input)
    {
        if (input.Runtime is { } r && CniJson.Array(r, "ips", "runtimeConfig.").Any())
            return [.. CniJson.Array(r, "ips", "runtimeConfig.").Select(item => ParseIp(item, "runtimeConfig.ips"))];
        if (FromArgsCni(input.ArgsCni, "ips") is { ValueKind: JsonValueKind.Array } list && list.GetArrayLength() > 0)
            return [.. list.EnumerateArray().Select(item => ParseIp(item, "args.cni.ips"))];
        return input.Args.Ips;
    }

    private static IpAddress ParseIp(JsonElement json, string key) => CniArgs.TryParseAddress(CniJson.Text(json, key), out var ip)
        ? ip
        : throw CniJson.Invalid(key, json, "IP addresses, with or without a prefix length");

    // As in ovs-cni, keys under args.cni are case-insensitive, and values of another type are ignored.
    public static JsonElement? FromArgsCni(JsonElement? cniArgs, string name)
    {
        if (cniArgs is not { } json)
            return null;
        foreach (var member in json.EnumerateObject())
        {
            if (member.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                return member.Value;
        }
        return null;
    }

    /// <summary>
    /// Reads prevResult. ADD and CHECK use it, so for them it must be valid. DEL must succeed with whatever a runtime has cached, and GC and STATUS
    /// do not use it, so for these an unreadable one counts as missing.
    /// </summary>
    private static CniResult? PrevResult(CniCommand command, JsonElement json)
    {
        if (CniJson.Member(json, "prevResult") is not { } member)
            return null;
        if (command is CniCommand.Add or CniCommand.Check)
            return CniResultReader.Read(member, "prevResult.");
        try
        {
            return CniResultReader.Read(member, "prevResult.");
        }
        catch (CniJsonException)
        {
            return null;
        }
    }
}

/// <summary>A call whose environment, version, name and type are valid.</summary>
/// <param name="Json">The network configuration.</param>
/// <param name="Runtime">Its member <c>runtimeConfig</c>.</param>
/// <param name="ArgsCni">Its member <c>args.cni</c>.</param>
public sealed record ConfigurationInput(
    CniRequestFrame Frame, CniCommand Command, CniArgs Args, string Version, NetworkName Name, string Type, JsonElement Json, JsonElement? Runtime,
    JsonElement? ArgsCni);
