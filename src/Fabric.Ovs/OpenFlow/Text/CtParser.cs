using System.Net;
using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Reads the arguments of <c>ct(…)</c>.</summary>
internal static class CtParser
{
    internal static CtAction Read(string arguments, Match match)
    {
        bool commit = false, force = false;
        ushort zone = 0, alg = 0;
        Subfield? zoneField = null;
        byte? table = null;
        NatAction? nat = null;
        ActionList exec = [];
        foreach (var term in FlowTerms.Split(arguments))
        {
            var (name, argument) = FlowTerms.SplitTerm(term);
            switch (name)
            {
                case "commit":
                    commit = true;
                    break;
                case "force":
                    force = true;
                    break;
                case "table":
                    table = (byte)NumberText.Read(argument, 254, "ct table");
                    break;
                case "zone" when NumberText.TryRead(argument, out _):
                    zone = (ushort)NumberText.Read(argument, ushort.MaxValue, "ct zone");
                    break;
                case "zone":
                    zoneField = FieldNames.ReadSubfield(argument ?? "");
                    break;
                case "nat":
                    nat = ReadNat(argument);
                    break;
                case "exec":
                    exec = ActionParser.Read(argument ?? "", match);
                    break;
                case "alg":
                    alg = argument switch
                    {
                        "ftp" => 21,
                        "tftp" => 69,
                        _ => (ushort)NumberText.Read(argument, ushort.MaxValue, "ct alg"),
                    };
                    break;
                default:
                    throw new FormatException($"ct has no argument '{term}'");
            }
        }

        return new CtAction(commit, force, zone, zoneField, table, nat is null ? exec : [nat, .. exec], alg);
    }

    /// <summary><c>src=MIN-MAX:PORT-PORT,random</c>; IPv6 addresses stand in brackets when ports follow.</summary>
    private static NatAction ReadNat(string? arguments)
    {
        if (arguments is null) return NatAction.Existing;
        var flags = NatFlags.None;
        IPAddress? min = null, max = null;
        ushort portMin = 0, portMax = 0;
        foreach (var term in FlowTerms.Split(arguments))
        {
            var equals = term.IndexOf('=', StringComparison.Ordinal);
            flags |= (equals < 0 ? term : term[..equals]) switch
            {
                "src" => NatFlags.Src,
                "dst" => NatFlags.Dst,
                "persistent" => NatFlags.Persistent,
                "hash" => NatFlags.Hash,
                "random" => NatFlags.Random,
                _ => throw new FormatException($"nat has no argument '{term}'"),
            };
            if (equals < 0) continue;
            var (addresses, ports) = SplitPorts(term[(equals + 1)..]);
            var family = addresses.Contains(':', StringComparison.Ordinal) ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
            (min, max) = ReadRange(addresses, text => ValueReader.ReadAddress(text, family, "nat"));
            if (ports is not null)
                (portMin, portMax) = ReadRange(ports, text => (ushort)NumberText.Read(text, ushort.MaxValue, "nat port"));
        }

        return new NatAction(flags, min, max, portMin, portMax);
    }

    private static (string Addresses, string? Ports) SplitPorts(string range)
    {
        var bracket = range.LastIndexOf(']');
        var colon = range.IndexOf(':', bracket + 1);
        // Without brackets, more than one colon is an IPv6 address.
        if (colon < 0 || (bracket < 0 && range.LastIndexOf(':') != colon)) return (StripBrackets(range), null);
        return (StripBrackets(range[..colon]), range[(colon + 1)..]);

        static string StripBrackets(string addresses) => string.Concat(addresses.Split('[', ']'));
    }

    private static (T Min, T Max) ReadRange<T>(string text, Func<string, T> read)
    {
        var dash = text.IndexOf('-', StringComparison.Ordinal);
        return dash < 0 ? (read(text), read(text)) : (read(text[..dash]), read(text[(dash + 1)..]));
    }
}
