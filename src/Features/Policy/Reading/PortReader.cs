using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the <c>ports</c> of a rule of a NetworkPolicy or TrafficPolicy. An invalid entry matches nothing.</summary>
internal static class PortReader
{
    public static RulePorts Read(IEnumerable<ObjectField> items, bool allowsIcmp)
    {
        var numbers = new List<PortRange>();
        var names = new List<PortName>();
        foreach (var item in items)
        {
            if (allowsIcmp && (item["protocol"].Is("ICMP") || item["protocol"].Is("ICMPv6")))
                AddIcmp(item, numbers);
            else if (item.HasOnly("protocol", "port", "endPort") && ReadProtocol(item["protocol"], allowsIcmp) is { } protocol)
                AddPort(item, protocol, numbers, names);
        }
        return new RulePorts(PortSets.Union(numbers), [.. names.Distinct()]);
    }

    private static void AddIcmp(ObjectField item, List<PortRange> numbers)
    {
        if (!item.HasOnly("protocol", "type"))
            return;
        var protocol = item["protocol"].Is("ICMP") ? PortRange.Icmp : PortRange.Icmpv6;
        if (item["type"].IsMissing)
            numbers.Add(PortRange.All(protocol));
        else if (item["type"].Number(0, byte.MaxValue) is { } type)
            numbers.Add(new PortRange(protocol, (ushort)type));
    }

    private static void AddPort(ObjectField item, byte protocol, List<PortRange> numbers, List<PortName> names)
    {
        var (port, end) = (item["port"], item["endPort"]);
        if (!end.IsMissing && (port.IsMissing || port.IsText))
            end.AddError("requires a numeric port as the start of the range; the port matches nothing");
        else if (port.IsMissing)
            numbers.Add(PortRange.All(protocol));
        else if (port.IsText)
            AddName(port, protocol, names);
        else if (port.Number(1, ushort.MaxValue, ", or a port's name") is { } first
            && (end.IsMissing ? first : end.Number(first, ushort.MaxValue)) is { } last)
            numbers.Add(new PortRange(protocol, (ushort)first, (ushort)last));
    }

    private static void AddName(ObjectField port, byte protocol, List<PortName> names)
    {
        if (PortSets.ReadName(port) is { } name)
            names.Add(new PortName(name, protocol));
    }

    private static byte? ReadProtocol(ObjectField field, bool allowsIcmp)
    {
        var expected = allowsIcmp ? "TCP, UDP, SCTP, ICMP or ICMPv6" : "TCP, UDP or SCTP";
        if (field.IsMissing)
            return PortRange.Tcp;
        byte? protocol = field.Text(expected) switch { "TCP" => PortRange.Tcp, "UDP" => PortRange.Udp, "SCTP" => PortRange.Sctp, _ => null };
        if (protocol is null && field.IsText)
            field.AddError($"must be {expected}");
        return protocol;
    }
}
