using System.Collections.Frozen;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Finds fields by the names that ovs-fields(7) gives them.</summary>
internal static class FieldNames
{
    // Aliases that are neither a field's canonical name nor its printed one.
    private static readonly (string, OxmField)[] Aliases =
    [
        ("tunnel_id", OxmField.TunId), ("ip_proto", OxmField.NwProto), ("ip_ecn", OxmField.NwEcn),
        ("OXM_OF_ETH_SRC", OxmField.EthSrc), ("OXM_OF_ETH_DST", OxmField.EthDst), ("OXM_OF_ETH_TYPE", OxmField.EthType),
        ("OXM_OF_IPV4_SRC", OxmField.IpSrc), ("OXM_OF_IPV4_DST", OxmField.IpDst),
        ("OXM_OF_IPV6_SRC", OxmField.Ipv6Src), ("OXM_OF_IPV6_DST", OxmField.Ipv6Dst),
        ("OXM_OF_TCP_SRC", OxmField.TcpSrc), ("OXM_OF_TCP_DST", OxmField.TcpDst),
        ("OXM_OF_TUNNEL_ID", OxmField.TunId),
    ];

    private static readonly FrozenDictionary<string, OxmField> ByName = OxmRegistry.All
        .SelectMany(field => new[] { (field.Name, field), (field.NxmName, field) })
        .Concat(OxmRegistry.All.Select(field => (field.MatchName, field)))
        .Concat(Aliases)
        .DistinctBy(pair => pair.Item1, StringComparer.OrdinalIgnoreCase)
        .ToFrozenDictionary(pair => pair.Item1, pair => pair.Item2, StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a field has this name.</summary>
    internal static bool IsKnown(string name) => ByName.ContainsKey(name) || name is "tp_src" or "tp_dst";

    /// <summary>The field that an action writes or reads under this name.</summary>
    internal static OxmField Find(string name) =>
        ByName.GetValueOrDefault(name) ?? throw new FormatException($"the field '{name}' is not known");

    /// <summary>
    /// The field that a name means in a match on <paramref name="match"/>: tp_dst depends on the protocol, icmp_type on the IP version, and in ARP
    /// nw_src is the sender's address.
    /// </summary>
    internal static OxmField FindInMatch(string name, Match match)
    {
        var type = match.Find(OxmField.EthType) is { } t ? (uint)t.Value : 0;
        var protocol = match.Find(OxmField.NwProto) is { } p ? (uint)p.Value : 0;
        return (name, type, protocol) switch
        {
            ("in_port", _, _) => OxmField.InPort,
            ("icmp_type", 0x86dd, _) => OxmField.Icmpv6Type,
            ("icmp_code", 0x86dd, _) => OxmField.Icmpv6Code,
            ("nw_src", 0x0806 or 0x8035, _) => OxmField.ArpSpa,
            ("nw_dst", 0x0806 or 0x8035, _) => OxmField.ArpTpa,
            ("nw_proto", 0x0806 or 0x8035, _) => OxmField.ArpOp,
            ("tp_src", _, 6) => OxmField.TcpSrc,
            ("tp_dst", _, 6) => OxmField.TcpDst,
            ("tp_src", _, 17) => OxmField.UdpSrc,
            ("tp_dst", _, 17) => OxmField.UdpDst,
            ("tp_src", _, 132) => OxmField.SctpSrc,
            ("tp_dst", _, 132) => OxmField.SctpDst,
            ("tp_src" or "tp_dst", _, _) => throw new FormatException($"{name} needs tcp, udp or sctp in the match"),
            _ => Find(name),
        };
    }

    /// <summary>Reads <c>NAME</c>, <c>NAME[]</c>, <c>NAME[bit]</c> or <c>NAME[first..last]</c>.</summary>
    internal static Subfield ReadSubfield(string text)
    {
        var open = text.IndexOf('[', StringComparison.Ordinal);
        if (open < 0) return Find(text);
        if (text[^1] != ']') throw new FormatException($"'{text}' lacks its closing bracket");
        var field = Find(text[..open]);
        var bits = text[(open + 1)..^1];
        if (bits.Length == 0) return field;
        var dots = bits.IndexOf("..", StringComparison.Ordinal);
        var maxBit = (UInt128)(field.Bits - 1);
        var first = (int)NumberText.Read(dots < 0 ? bits : bits[..dots], maxBit, text);
        var last = dots < 0 ? first : (int)NumberText.Read(bits[(dots + 2)..], maxBit, text);
        return first <= last ? field[first, last] : throw new FormatException($"the bit range of '{text}' is reversed");
    }
}
