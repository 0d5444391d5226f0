using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>Writes a result in exactly the format that a CNI version requires.</summary>
/// <remarks>
/// 0.1.0 and 0.2.0 have one address of each family with its routes, and no interfaces. 0.3.0, 0.3.1 and 0.4.0 share one format, in which an address names its
/// family (<c>"version":"4"</c>). 1.0.0 dropped that field. 1.1.0 added mtu, socketPath and pciID to interfaces and mtu, advmss, priority, table and scope to
/// routes. As in the reference plugins, empty optional members are omitted, except for <c>dns</c>.
/// </remarks>
public static class CniResultWriter
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The result as one line of JSON, ended by a line feed.</summary>
    /// <exception cref="ArgumentOutOfRangeException">Fabric does not support the version.</exception>
    public static byte[] Write(CniResult result, string version)
    {
        ArgumentNullException.ThrowIfNull(result);
        if (!CniProtocol.IsSupported(version))
            throw new ArgumentOutOfRangeException(nameof(version), version, "not a supported CNI version");
        var writesIpVersion = version.StartsWith("0.", StringComparison.Ordinal);
        var isNewest = version == "1.1.0";
        var buffer = new ArrayBufferWriter<byte>(1024);
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            json.WriteString("cniVersion", version);
            if (CniProtocol.IsLegacyVersion(version))
            {
                WriteFamily(json, "ip4", result, isV6: false);
                WriteFamily(json, "ip6", result, isV6: true);
            }
            else
            {
                WriteInterfaces(json, result.Interfaces, isNewest);
                WriteIps(json, result.Ips, writesIpVersion);
                WriteRoutes(json, result.Routes, isNewest);
            }
            WriteDns(json, result.Dns);
            json.WriteEndObject();
        }
        return [.. buffer.WrittenSpan, (byte)'\n'];
    }

    private static void WriteFamily(Utf8JsonWriter json, string name, CniResult result, bool isV6)
    {
        if (result.Ips.FirstOrDefault(ip => ip.Address.Address.IsV6 == isV6) is not { } ip)
            return;
        json.WriteStartObject(name);
        json.WriteString("ip", ip.Address.ToString());
        if (ip.Gateway is { } gateway)
            json.WriteString("gateway", gateway.ToString());
        WriteRoutes(json, [.. result.Routes.Where(r => r.Destination.IsV6 == isV6)], isNewest: false);
        json.WriteEndObject();
    }

    private static void WriteInterfaces(Utf8JsonWriter json, ImmutableArray<CniInterface> interfaces, bool isNewest)
    {
        if (interfaces.IsEmpty)
            return;
        json.WriteStartArray("interfaces");
        foreach (var item in interfaces)
        {
            json.WriteStartObject();
            json.WriteString("name", item.Name);
            WriteUnlessEmpty(json, "mac", item.Mac);
            if (isNewest && item.MtuBytes != 0)
                json.WriteNumber("mtu", item.MtuBytes);
            WriteUnlessEmpty(json, "sandbox", item.Sandbox);
            if (isNewest)
            {
                WriteUnlessEmpty(json, "socketPath", item.SocketPath);
                WriteUnlessEmpty(json, "pciID", item.PciId);
            }
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteIps(Utf8JsonWriter json, ImmutableArray<CniIp> ips, bool writesIpVersion)
    {
        if (ips.IsEmpty)
            return;
        json.WriteStartArray("ips");
        foreach (var ip in ips)
        {
            json.WriteStartObject();
            if (writesIpVersion)
                json.WriteString("version", ip.Address.Address.IsV6 ? "6" : "4");
            if (ip.Interface is { } index)
                json.WriteNumber("interface", index);
            json.WriteString("address", ip.Address.ToString());
            if (ip.Gateway is { } gateway)
                json.WriteString("gateway", gateway.ToString());
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteRoutes(Utf8JsonWriter json, ImmutableArray<CniRoute> routes, bool isNewest)
    {
        if (routes.IsEmpty)
            return;
        json.WriteStartArray("routes");
        foreach (var route in routes)
        {
            json.WriteStartObject();
            json.WriteString("dst", route.Destination.ToString());
            if (route.Gateway is { } gateway)
                json.WriteString("gw", gateway.ToString());
            if (isNewest)
            {
                WriteIfGiven(json, "mtu", route.MtuBytes);
                WriteIfGiven(json, "advmss", route.AdvMss);
                WriteIfGiven(json, "priority", route.Priority);
                WriteIfGiven(json, "table", route.Table);
                WriteIfGiven(json, "scope", route.Scope);
            }
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteDns(Utf8JsonWriter json, CniDns dns)
    {
        json.WriteStartObject("dns");
        WriteStrings(json, "nameservers", dns.Nameservers);
        WriteUnlessEmpty(json, "domain", dns.Domain);
        WriteStrings(json, "search", dns.Search);
        WriteStrings(json, "options", dns.Options);
        json.WriteEndObject();
    }

    private static void WriteStrings(Utf8JsonWriter json, string name, ImmutableArray<string> values)
    {
        if (values.IsEmpty)
            return;
        json.WriteStartArray(name);
        foreach (var value in values)
            json.WriteStringValue(value);
        json.WriteEndArray();
    }

    private static void WriteUnlessEmpty(Utf8JsonWriter json, string name, string value)
    {
        if (value.Length > 0)
            json.WriteString(name, value);
    }

    private static void WriteIfGiven(Utf8JsonWriter json, string name, int? value)
    {
        if (value is { } number)
            json.WriteNumber(name, number);
    }
}

/// <summary>Builds the agent's final message to the CNI binary for each outcome of a call.</summary>
public static class CniReply
{
    /// <summary>ADD succeeded.</summary>
    public static CniResultFrame Added(CniResult result, string cniVersion) => new(0, CniResultWriter.Write(result, cniVersion));

    /// <summary>DEL, CHECK, GC or STATUS succeeded: CNI asks for no output.</summary>
    public static CniResultFrame Done { get; } = new(0, default);

    /// <summary>The call failed; a runtime reads the error from stdout when the exit code isn't 0.</summary>
    public static CniResultFrame Failed(CniError error, string cniVersion)
    {
        ArgumentNullException.ThrowIfNull(error);
        return new CniResultFrame(1, error.ToJson(cniVersion));
    }
}
