using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>The wire form of routing rules (struct fib_rule_hdr, which has the layout of struct rtmsg, and FRA_*, linux/fib_rules.h).</summary>
internal static class RuleMessage
{
    public const ushort New = 32, Delete = 33, Get = 34;

    private const ushort Destination = 1, Source = 2, InputDevice = 3, GotoTarget = 4, Priority = 6, Mark = 10, SuppressGroup = 13, SuppressLength = 14;
    private const ushort Table = 15, Mask = 16, Padding = 18, Protocol = 21, IpProtocol = 22, DestinationPorts = 24, DestinationPortMask = 29;
    private const uint InvertFlag = 2;

    /// <exception cref="ArgumentException">The rule has <see cref="RoutingRule.HasUnknownSelectors"/>.</exception>
    public static void Write(NetlinkWriter writer, RoutingRule rule)
    {
        if (rule.HasUnknownSelectors)
            throw new ArgumentException($"the rule {rule} is not fully known", nameof(rule));
        writer.Put(new RouteMessage.Header
        {
            Family = (byte)(rule.Family == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet), Type = (byte)rule.Action,
            SourceLength = (byte)(rule.Source?.PrefixLength ?? 0), DestinationLength = (byte)(rule.Destination?.PrefixLength ?? 0),
            Flags = rule.IsInverted ? InvertFlag : 0,
        });
        writer.U32(Priority, rule.Priority);
        writer.U32(Table, rule.Table);
        writer.U8(Protocol, rule.Protocol);
        if (rule.Source is { } source)
            writer.Address(Source, source.BaseAddress);
        if (rule.Destination is { } destination)
            writer.Address(Destination, destination.BaseAddress);
        if (rule.InputDevice is { } device)
            writer.Text(InputDevice, device);
        if (rule.IpProtocol != 0)
            writer.U8(IpProtocol, rule.IpProtocol);
        if (rule.DestinationPort != 0)
            writer.Attribute(DestinationPorts, MemoryMarshal.AsBytes<ushort>([rule.DestinationPort, rule.DestinationPort]));
        if (rule.Mask != 0)
        {
            writer.U32(Mark, rule.Mark);
            writer.U32(Mask, rule.Mask);
        }
    }

    /// <summary>Decodes RTM_NEWRULE; null when cut off, or of another family.</summary>
    public static RoutingRule? Parse(ReadOnlySpan<byte> body)
    {
        if (body.Length < RouteMessage.HeaderLength || body[0] is not (Libc.AfInet or Libc.AfInet6))
            return null;
        var header = MemoryMarshal.Read<RouteMessage.Header>(body);
        var rule = new RoutingRule(header.Family == Libc.AfInet ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6, 0, header.Table)
        {
            Action = (RuleAction)header.Type, IsInverted = (header.Flags & InvertFlag) != 0, HasUnknownSelectors = header.Tos != 0,
        };
        var attributes = NetlinkAttributes.AfterHeader(body, RouteMessage.HeaderLength);
        while (attributes.Next())
        {
            rule = attributes.Type switch
            {
                Priority => rule with { Priority = attributes.U32() },
                Table => rule with { Table = attributes.U32() },
                Source when attributes.Address() is { } address => rule with { Source = RouteMessage.IPNetworkOf(address, header.SourceLength) },
                Destination when attributes.Address() is { } address => rule with { Destination = RouteMessage.IPNetworkOf(address, header.DestinationLength) },
                InputDevice => rule with { InputDevice = attributes.Text() },
                Mark => rule with { Mark = attributes.U32() },
                Mask => rule with { Mask = attributes.U32() },
                Protocol when attributes.Value is [var protocol] => rule with { Protocol = protocol },
                IpProtocol when attributes.Value is [var protocol] => rule with { IpProtocol = protocol },
                DestinationPorts when MemoryMarshal.Cast<byte, ushort>(attributes.Value) is [var first, var last] && first == last =>
                    rule with { DestinationPort = first },
                // Since Linux 6.15, a single port comes with a full mask.
                DestinationPortMask when attributes.Value is [0xff, 0xff] => rule,
                // The kernel reports an unused suppressor as -1.
                SuppressGroup or SuppressLength when attributes.U32() == uint.MaxValue => rule,
                GotoTarget or Padding => rule,
                _ => rule with { HasUnknownSelectors = true },
            };
        }

        return rule;
    }
}
