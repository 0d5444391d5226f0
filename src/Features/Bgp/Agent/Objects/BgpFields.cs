using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Fabric.Messages;

namespace Fabric.Bgp.Agent;

/// <summary>Validates and parses the fields of BGP objects. Only parsed values reach FRR's configuration, which prevents command injection.</summary>
/// <remarks>Each method throws a <see cref="FormatException"/> that names the field.</remarks>
internal static partial class BgpFields
{
    /// <summary>The GRACEFUL_SHUTDOWN community (RFC 8326).</summary>
    public const string GracefulShutdown = "65535:0";

    /// <summary>The limit of Linux's TCP MD5 keys.</summary>
    private const int MaxPasswordLength = 80;

    private const int MaxCommunities = 32;

    /// <summary>AS_TRANS stands in for 4-byte numbers (RFC 6793).</summary>
    private const uint AsTrans = 23_456;

    /// <summary>The IANA registry "BGP Well-known Communities".</summary>
    private static readonly Dictionary<string, string> s_wellKnown = new(StringComparer.OrdinalIgnoreCase)
    {
        ["internet"] = "0:0", ["graceful-shutdown"] = GracefulShutdown, ["planned-shut"] = GracefulShutdown, ["blackhole"] = "65535:666",
        ["no-export"] = "65535:65281", ["no-advertise"] = "65535:65282", ["no-export-subconfed"] = "65535:65283", ["no-peer"] = "65535:65284",
    };

    public static uint Number(string field, long? value, uint min, uint max) => value >= min && value <= max ? (uint)value
        : throw new FormatException(value is null ? $"{field} is missing: give a number from {min} to {max}" : $"{field} must be {min} to {max}, not {value}");

    public static uint Number(string field, string text, uint min, uint max) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            ? Number(field, value, min, max) : throw new FormatException($"{field} must be a number from {min} to {max}, not '{Truncate(text)}'");

    public static uint Asn(string field, long? value) => Number(field, value, 1, uint.MaxValue - 1) is not AsTrans and var asn
        ? asn : throw new FormatException($"{field} is {AsTrans}, which is reserved: give the real 4-byte AS number");

    public static uint Asn(string field, string text) => Asn(field, Number(field, text, 1, uint.MaxValue - 1));

    public static IpAddress Address(string field, string text) => !IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address)
        ? throw new FormatException($"{field} must be an IP address, not '{Truncate(text)}'")
        : address.ToIPAddress().IsIPv6LinkLocal ? throw new FormatException($"{field} {address} is link-local: name the interface instead")
        : address.Bits == 0 ? throw new FormatException($"{field} must be a host's address, not {address}")
        : address;

    public static InterfaceName Interface(string field, string text) => InterfacePattern().IsMatch(text) ? new InterfaceName(text)
        : throw new FormatException($"{field} must be a letter and up to 14 letters, digits, '_', '.' or '-', not '{Truncate(text)}'");

    /// <summary>Parses a TCP MD5 password. A trailing newline is ignored, because editors and <c>echo</c> add one.</summary>
    public static BgpPassword Password(string field, byte[] bytes) => Encoding.Latin1.GetString(bytes).TrimEnd('\r', '\n') is var text
        && text.Length is > 0 and <= MaxPasswordLength && text.All(c => c is > ' ' and <= '~')
            ? new BgpPassword(text)
            : throw new FormatException($"{field} must have 1 to {MaxPasswordLength} printable ASCII characters, without spaces");

    public static ImmutableArray<string> Communities(string field, IReadOnlyCollection<string> texts) => texts.Count > MaxCommunities
        ? throw new FormatException($"{field} has {texts.Count} communities: give at most {MaxCommunities}")
        : [.. texts.Select((text, i) => Community($"{field}[{i}]", text))];

    public static string Truncate(string text) => text.Length <= 60 ? text : $"{text[..59]}…";

    private static string Community(string field, string text)
    {
        if (s_wellKnown.TryGetValue(text, out var wellKnown))
            return wellKnown;
        uint?[] parts = [.. text.Split(':').Select(part => uint.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : (uint?)null)];
        return parts switch
        {
            [{ } whole] => $"{whole >> 16}:{whole & 0xffff}",
            [<= ushort.MaxValue, <= ushort.MaxValue] or [not null, not null, not null] => string.Join(':', parts),
            _ => throw new FormatException(
                $"{field} must be A:B with numbers up to 65535, a large community A:B:C, or a name such as no-export, not '{Truncate(text)}'"),
        };
    }

    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9_.-]{0,14}\z")]
    private static partial Regex InterfacePattern();
}
