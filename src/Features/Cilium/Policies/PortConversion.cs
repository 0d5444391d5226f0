using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Converts a rule's <c>toPorts</c> and <c>icmps</c>.</summary>
internal static class PortConversion
{
    private const string AllowPorts = "If the peers may use these ports without that restriction, add the ports to the converted policy.";

    private static readonly string[] s_proxyFields = ["terminatingTLS", "originatingTLS", "serverNames", "listener"];

    /// <summary>Cilium's names for the types of IANA's registries.</summary>
    private static readonly Dictionary<string, int> s_icmpTypes = new()
    {
        ["EchoReply"] = 0, ["DestinationUnreachable"] = 3, ["Redirect"] = 5, ["Echo"] = 8, ["EchoRequest"] = 8, ["RouterAdvertisement"] = 9,
        ["RouterSelection"] = 10, ["TimeExceeded"] = 11, ["ParameterProblem"] = 12, ["Timestamp"] = 13, ["TimestampReply"] = 14, ["Photuris"] = 40,
        ["ExtendedEchoRequest"] = 42, ["ExtendedEchoReply"] = 43,
    };

    private static readonly Dictionary<string, int> s_icmpV6Types = new()
    {
        ["DestinationUnreachable"] = 1, ["PacketTooBig"] = 2, ["TimeExceeded"] = 3, ["ParameterProblem"] = 4, ["EchoRequest"] = 128, ["EchoReply"] = 129,
        ["MulticastListenerQuery"] = 130, ["MulticastListenerReport"] = 131, ["MulticastListenerDone"] = 132, ["RouterSolicitation"] = 133,
        ["RouterAdvertisement"] = 134, ["NeighborSolicitation"] = 135, ["NeighborAdvertisement"] = 136, ["RedirectMessage"] = 137,
        ["RouterRenumbering"] = 138, ["ICMPNodeInformationQuery"] = 139, ["ICMPNodeInformationResponse"] = 140,
        ["InverseNeighborDiscoverySolicitation"] = 141, ["InverseNeighborDiscoveryAdvertisement"] = 142, ["HomeAgentAddressDiscoveryRequest"] = 144,
        ["HomeAgentAddressDiscoveryReply"] = 145, ["MobilePrefixSolicitation"] = 146, ["MobilePrefixAdvertisement"] = 147,
        ["DuplicateAddressRequestCodeSuffix"] = 157, ["DuplicateAddressConfirmationCodeSuffix"] = 158, ["ExtendedEchoRequest"] = 160,
        ["ExtendedEchoReply"] = 161,
    };

    public static bool HasPorts(JsonElement rule) => rule.ItemsAt("toPorts").Count + rule.ItemsAt("icmps").Count > 0;

    public static string ProtocolOf(JsonElement port) => port.TextAt("protocol") is { Length: > 0 } name ? name.ToUpperInvariant() : "ANY";

    /// <returns>Null for a name, or for a number that is not a port.</returns>
    public static int? NumberOf(JsonElement? value) => ushort.TryParse($"{value}", NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : null;

    /// <returns>Null for all ports; empty for none.</returns>
    public static List<JsonObject>? Convert(RuleContext context)
    {
        if (!HasPorts(context.Rule))
            return null;
        var ports = new List<JsonObject>();
        foreach (var (index, entry) in context.Rule.ItemsAt("toPorts").Index())
        {
            if (FindFilter(entry) is var (field, reason))
            {
                context.Unsupported($"toPorts[{index}].{field}", reason, AllowPorts);
                continue;
            }
            foreach (var port in entry.ItemsAt("ports"))
            {
                if (ProtocolsOf(port, context) is { } protocols)
                {
                    ports.AddRange(protocols.Select(protocol => Port(protocol, port)));
                    continue;
                }
                context.Unsupported($"toPorts[{index}]", $"Fabric's rules can't name the protocol {ProtocolOf(port)}.",
                    "A rule without ports matches all protocols.");
                if (context.IsDeny)
                    return null;
            }
        }
        ports.AddRange(context.Rule.ItemsAt("icmps").SelectMany(entry => entry.ItemsAt("fields")).Select(field => Icmp(field, context)).OfType<JsonObject>());
        return ports;
    }

    /// <summary>A restriction that Cilium's proxies apply. A rule that admits every request only makes them visible.</summary>
    private static (string Field, string Reason)? FindFilter(JsonElement entry)
    {
        if (s_proxyFields.FirstOrDefault(name => entry.ItemsAt(name).Count + entry.FieldsAt(name).Count > 0) is { } field)
            return (field, "Fabric has no proxy that inspects TLS or redirects connections.");
        foreach (var rules in entry.FieldsAt("rules").Where(rules => rules.Value.ValueKind != JsonValueKind.Array || rules.Value.GetArrayLength() > 0))
        {
            var items = entry.ItemsAt("rules", rules.Name);
            if (rules.Name == "dns" && !items.Any(name => name.TextAt("matchPattern") is { Length: > 0 } pattern && pattern.Trim('*', '.').Length == 0))
                return ("rules.dns", "Fabric does not filter DNS queries by name, so the pod's lookups are not allowed at all.");
            if (rules.Name != "dns" && !items.Any(request => request.FieldsAt().Count == 0))
                return ($"rules.{rules.Name}", "Fabric does not filter requests such as those of HTTP.");
        }
        return null;
    }

    /// <summary>Cilium drops SCTP unless it is enabled, so ANY allows it only then.</summary>
    private static string[]? ProtocolsOf(JsonElement port, RuleContext context) => ProtocolOf(port) switch
    {
        "ANY" => context.IsDeny || context.Input.Config.IsOn("enable-sctp") ? ["TCP", "UDP", "SCTP"] : ["TCP", "UDP"],
        "TCP" or "UDP" or "SCTP" => [ProtocolOf(port)],
        _ => null,
    };

    private static JsonObject Port(string protocol, JsonElement port)
    {
        var (first, last, text) = (NumberOf(port.At("port")), NumberOf(port.At("endPort")), $"{port.At("port")}");
        return first switch
        {
            null when text.Length > 0 => new JsonObject { ["protocol"] = protocol, ["port"] = FluxVariables.AreIn(text) ? text : text.ToLowerInvariant() },
            { } number when last > number => new JsonObject { ["protocol"] = protocol, ["port"] = Math.Max(1, number), ["endPort"] = last },
            _ => new JsonObject { ["protocol"] = protocol, ["port"] = first is > 0 ? first : null },
        };
    }

    private static JsonObject? Icmp(JsonElement field, RuleContext context)
    {
        var isV6 = field.TextAt("family") == "IPv6";
        var type = NumberOf(field.At("type")) ?? ((isV6 ? s_icmpV6Types : s_icmpTypes).TryGetValue($"{field.At("type")}", out var named) ? named : null);
        if (type is not <= byte.MaxValue)
            context.Unsupported("icmps", $"The ICMP type {field.At("type")} is not known.", "Write its number.");
        return type is <= byte.MaxValue || context.IsDeny
            ? new JsonObject { ["protocol"] = isV6 ? "ICMPv6" : "ICMP", ["type"] = type is <= byte.MaxValue ? type : null } : null;
    }
}
