namespace Fabric.Ovs.OpenFlow;

/// <summary>Reads a match as <see cref="MatchText"/> writes it, and as people write it for ovs-ofctl.</summary>
internal static class MatchParser
{
    /// <summary>Reads terms such as <c>tcp</c> and <c>nw_dst=10.0.0.1</c> in any order.</summary>
    internal static Match Read(IEnumerable<string> terms)
    {
        // The meaning of a name such as tp_dst depends on the protocol, which may come later in the text. So parse the protocol first.
        var fields = new List<(string Name, string Value)>();
        var match = Match.Any;
        foreach (var term in terms)
        {
            var (name, value) = FlowTerms.SplitTerm(term);
            if (value is null) match = WithProtocol(match, name);
            else if (name is "dl_type" or "eth_type" || (name is "nw_proto" or "ip_proto" && !IsArp(terms)))
                match = Put(match, FieldNames.Find(name), value);
            else fields.Add((name, value));
        }

        foreach (var (name, value) in fields) match = Read(match, name, value);
        return match;
    }

    private static Match Read(Match match, string name, string value)
    {
        switch (name)
        {
            case "dl_vlan" when value == "0xffff":
                return match.Untagged();
            case "dl_vlan":
                return match.VlanVid((ushort)NumberText.Read(value, 4095, name));
            case "dl_vlan_pcp" or "vlan_pcp":
                return match.VlanPcp((byte)NumberText.Read(value, 7, name));
            case "oxm":
                return match.WithOpaque(NumberText.ReadBytes(value.StartsWith("0x", StringComparison.Ordinal) ? value[2..] : value, name));
            default:
                return Put(match, FieldNames.FindInMatch(name, match), value);
        }
    }

    private static Match Put(Match match, OxmField field, string text)
    {
        var (value, mask) = ValueReader.Read(field, text);
        return match.Put(field, value, mask);
    }

    private static bool IsArp(IEnumerable<string> terms) => terms.Any(term => term is "arp" or "rarp");

    private static Match WithProtocol(Match match, string name) => name switch
    {
        "eth" => match,
        "ip" or "ip4" => match.Ip(),
        "icmp" or "icmp4" => match.Icmp(),
        "tcp" or "tcp4" => match.Tcp(),
        "udp" or "udp4" => match.Udp(),
        "sctp" or "sctp4" => match.Sctp(),
        "ipv6" or "ip6" => match.Ipv6(),
        "icmp6" => match.Icmp6(),
        "tcp6" => match.Tcp6(),
        "udp6" => match.Udp6(),
        "sctp6" => match.Sctp6(),
        "arp" => match.Arp(),
        "rarp" => match.EthType(0x8035),
        "mpls" => match.EthType(0x8847),
        "mplsm" => match.EthType(0x8848),
        _ => throw new FormatException($"'{name}' is neither a protocol nor a field with a value"),
    };
}
