using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Reads results that other plugins or earlier calls wrote, in the format of any version.</summary>
/// <remarks>
/// Since 0.3.0 the formats only add members, and earlier ones keep addresses in other members, so one reader serves all. The <c>version</c> field of old
/// addresses is redundant and is ignored, as are members that Fabric doesn't know.
/// </remarks>
public static class CniResultReader
{
    /// <summary>Reads a whole result; <paramref name="fault"/> names the member when the result is null.</summary>
    public static CniResult? Read(ReadOnlyMemory<byte> json, out string fault)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            fault = "";
            return Read(document.RootElement, "");
        }
        catch (JsonException e)
        {
            fault = "not JSON: " + e.Message;
        }
        catch (InvalidOperationException e)
        {
            // Strings that have no UTF-16 form: bytes that are not UTF-8, or half of a surrogate pair.
            fault = "not JSON: " + e.Message;
        }
        catch (CniJsonException e)
        {
            fault = e.Message;
        }
        return null;
    }

    /// <summary>Reads an IPAM plugin's result: as <see cref="Read(ReadOnlyMemory{byte}, out string)"/>, with at least
    /// one address.</summary>
    public static IpamResult? ReadIpam(ReadOnlyMemory<byte> json, out string fault)
    {
        if (Read(json, out fault) is not { } result)
            return null;
        if (!result.Ips.IsEmpty)
            return new IpamResult([.. result.Ips.Select(ip => ip with { Interface = null })], result.Routes, result.Dns);
        fault = "the result holds no address";
        return null;
    }

    /// <exception cref="CniJsonException">A member is invalid.</exception>
    internal static CniResult Read(JsonElement json, string path)
    {
        if (json.ValueKind != JsonValueKind.Object)
            throw CniJson.Invalid(path.Length == 0 ? "the result" : path.TrimEnd('.'), json, "an object");
        var interfaces = CniJson.Array(json, "interfaces", path).Select(item => Interface(item, path)).ToImmutableArray();
        return new CniResult(
            interfaces,
            [
                .. CniJson.Array(json, "ips", path).Select(item => Ip(item, "address", path + "ips.", interfaces.Length)),
                .. Families(json, path).Select(f => Ip(f.Json, "ip", f.Path, 0)),
            ],
            [
                .. CniJson.Array(json, "routes", path).Select(item => Route(item, path)),
                .. Families(json, path).SelectMany(f => CniJson.Array(f.Json, "routes", f.Path).Select(item => Route(item, f.Path))),
            ],
            CniJson.Dns(json, path));
    }

    /// <summary>The addresses in the format before 0.3.0.</summary>
    private static IEnumerable<(JsonElement Json, string Path)> Families(JsonElement json, string path) =>
        from name in (string[])["ip4", "ip6"]
        let family = CniJson.Object(json, name, path)
        where family is not null
        select (family.Value, $"{path}{name}.");

    private static CniInterface Interface(JsonElement json, string path)
    {
        var itemPath = path + "interfaces.";
        RequireObject(json, itemPath);
        return new CniInterface(
            CniJson.String(json, "name", itemPath),
            CniJson.String(json, "mac", itemPath),
            CniJson.String(json, "sandbox", itemPath),
            CniJson.Int(json, "mtu", 0, int.MaxValue, itemPath) ?? 0,
            CniJson.String(json, "socketPath", itemPath),
            CniJson.String(json, "pciID", itemPath));
    }

    private static CniIp Ip(JsonElement json, string name, string itemPath, int interfaces)
    {
        RequireObject(json, itemPath);
        var address = CniJson.Member(json, name) is { } member
            && AddressPrefix.TryParse(CniJson.Text(member, itemPath + name), null, out var parsed)
                ? parsed
                : throw new CniJsonException(itemPath + name, CniJson.Member(json, name)?.GetRawText(), "ADDRESS/PREFIX");
        // An IPAM plugin's result has no interfaces. Some plugins give an index nevertheless, into the list that their caller builds later.
        var max = interfaces == 0 ? int.MaxValue : interfaces - 1;
        return new CniIp(address, Gateway(json, "gateway", itemPath), CniJson.Int(json, "interface", 0, max, itemPath));
    }

    private static CniRoute Route(JsonElement json, string path)
    {
        var itemPath = path + "routes.";
        RequireObject(json, itemPath);
        // The reference implementation keeps host bits in a destination, so they are cleared here, not refused.
        var destination = CniJson.Member(json, "dst") is { } member
            && AddressPrefix.TryParse(CniJson.Text(member, itemPath + "dst"), null, out var parsed)
                ? parsed.Subnet
                : throw new CniJsonException(itemPath + "dst", CniJson.Member(json, "dst")?.GetRawText(), "NETWORK/PREFIX");
        return new CniRoute(
            destination,
            Gateway(json, "gw", itemPath),
            CniJson.Int(json, "mtu", 0, int.MaxValue, itemPath),
            CniJson.Int(json, "advmss", 0, int.MaxValue, itemPath),
            CniJson.Int(json, "priority", 0, int.MaxValue, itemPath),
            CniJson.Int(json, "table", 0, int.MaxValue, itemPath),
            CniJson.Int(json, "scope", 0, 255, itemPath));
    }

    private static IpAddress? Gateway(JsonElement json, string name, string path)
    {
        var text = CniJson.String(json, name, path);
        if (text.Length == 0)
            return null;
        return IpAddress.TryParse(text, null, out var address)
            ? address
            : throw new CniJsonException(path + name, text, "an IP address");
    }

    private static void RequireObject(JsonElement json, string path)
    {
        if (json.ValueKind != JsonValueKind.Object)
            throw CniJson.Invalid(path.TrimEnd('.'), json, "a list of objects");
    }
}

/// <summary>The result of an IPAM plugin's ADD: at least one address, and no interfaces, since the plugin knows none.</summary>
public sealed record IpamResult(ImmutableArray<CniIp> Ips, ImmutableArray<CniRoute> Routes, CniDns Dns)
{
    // An ImmutableArray compares by reference, and a result is a value.
    public bool Equals(IpamResult? other) => other is not null
        && Ips.SequenceEqual(other.Ips)
        && Routes.SequenceEqual(other.Routes)
        && Dns.Equals(other.Dns);

    public override int GetHashCode() => HashCode.Combine(Ips.Length, Routes.Length, Dns);
}
