using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.Capture.Agent;

/// <summary>The addresses and ports of one IP header.</summary>
/// <param name="Ports">Null for a protocol without ports, and for a later fragment.</param>
/// <param name="IsTunnel">Whether it carries another frame.</param>
internal readonly record struct PacketFlow(
    IpAddress Source, IpAddress Destination, byte Protocol, (ushort Source, ushort Destination)? Ports, bool IsLaterFragment = false, bool IsTunnel = false);

/// <summary>The node's overlay. Only its packets are opened, so that an application's data on a similar port is never taken for headers.</summary>
internal readonly record struct Overlay(OverlayKind Kind, int Port);

/// <summary>Finds where the headers of an Ethernet frame end, and the flows in them. It accepts any bytes.</summary>
/// <param name="flows">Receives the outer flow, and those in a tunnel or quoted by an ICMP error. Its length limits the nesting.</param>
/// <param name="overlay">Null on a pod's interface.</param>
internal ref struct PacketHeaders(ReadOnlySpan<byte> frame, Span<PacketFlow> flows, Overlay? overlay)
{
    /// <summary>A tunnel packet, an ICMP error in it, and the packet that this quotes.</summary>
    public const int MaxFlows = 3;

    public const int EthernetBytes = 14, VlanTagBytes = 4;
    public const ushort Ipv4 = 0x0800, Ipv6 = 0x86DD;

    private const ushort Arp = 0x0806, Dot1Q = 0x8100, Dot1Ad = 0x88A8, BridgedEthernet = 0x6558;
    private const byte HopByHop = 0, Routing = 43, Fragment = 44, Gre = 47, Esp = 50, Authentication = 51, DestinationOptions = 60;
    private const int ArpBytes = 28, Ipv4Bytes = 20, Ipv6Bytes = 40, TcpBytes = 20, UdpBytes = 8, IcmpBytes = 8, EspBytes = 8, TunnelBytes = 8;

    /// <summary>The common header, and the type and length of the first chunk.</summary>
    private const int SctpBytes = 16;

    private readonly ReadOnlySpan<byte> _frame = frame;
    private readonly Span<PacketFlow> _flows = flows;
    private int _count;

    public readonly ReadOnlySpan<PacketFlow> Flows => _flows[.._count];

    /// <summary>Whether the frame itself is ARP or neighbor discovery.</summary>
    public bool IsNeighborDiscovery { get; private set; }

    /// <returns>The length of the headers. No byte before it is an application's data.</returns>
    public int Parse() => Math.Min(_frame.Length, ParseEthernet(0));

    private readonly bool Has(int offset, int length) => offset + length <= _frame.Length;

    private readonly ushort UInt16At(int offset) => BinaryPrimitives.ReadUInt16BigEndian(_frame[offset..]);

    private int ParseEthernet(int start)
    {
        var end = start + EthernetBytes;
        while (Has(end, 0) && UInt16At(end - 2) is Dot1Q or Dot1Ad)
            end += VlanTagBytes;
        if (!Has(end, 0))
            return end;
        var type = UInt16At(end - 2);
        IsNeighborDiscovery = type == Arp && start == 0;
        return type switch
        {
            Arp => end + ArpBytes,
            Ipv4 or Ipv6 => ParseIp(end, type == Ipv6),
            _ => end,
        };
    }

    private int ParseIp(int start, bool isV6) =>
        _count == _flows.Length || !Has(start, isV6 ? Ipv6Bytes : Ipv4Bytes) ? start : isV6 ? ParseIpv6(start) : ParseIpv4(start);

    private int ParseIpv4(int start)
    {
        var headerBytes = (_frame[start] & 0x0F) * 4;
        if (headerBytes < Ipv4Bytes)
            return start;
        var source = IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(_frame[(start + 12)..]));
        var destination = IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(_frame[(start + 16)..]));
        var isLaterFragment = (UInt16At(start + 6) & 0x1FFF) != 0;
        return ParseTransport(start + headerBytes, new PacketFlow(source, destination, _frame[start + 9], null, isLaterFragment));
    }

    private int ParseIpv6(int start)
    {
        var source = IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(_frame[(start + 8)..]));
        var destination = IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(_frame[(start + 24)..]));
        var (protocol, end, isLaterFragment) = (_frame[start + 6], start + Ipv6Bytes, false);
        while (protocol is HopByHop or Routing or Fragment or Authentication or DestinationOptions && !isLaterFragment && Has(end, 8))
        {
            isLaterFragment = protocol == Fragment && UInt16At(end + 2) >> 3 != 0;
            var length = protocol switch
            {
                Fragment => 8,
                Authentication => (_frame[end + 1] + 2) * 4,
                _ => (_frame[end + 1] + 1) * 8,
            };
            (protocol, end) = (_frame[end], end + length);
        }
        return ParseTransport(end, new PacketFlow(source, destination, protocol, null, isLaterFragment));
    }

    private int ParseTransport(int start, PacketFlow flow)
    {
        var hasHeader = !flow.IsLaterFragment && Has(start, 4);
        if (hasHeader && flow.Protocol is PortRange.Tcp or PortRange.Udp or PortRange.Sctp)
            flow = flow with { Ports = (UInt16At(start), UInt16At(start + 2)) };
        var innerFrame = hasHeader ? FindInnerFrame(start, flow) : null;
        _flows[_count++] = flow with { IsTunnel = innerFrame is not null };
        if (innerFrame is { } inner)
            return ParseEthernet(inner);
        return !hasHeader ? start : flow.Protocol switch
        {
            PortRange.Tcp => start + (Has(start, TcpBytes) ? Math.Max(TcpBytes, (_frame[start + 12] >> 4) * 4) : TcpBytes),
            PortRange.Udp => start + UdpBytes,
            PortRange.Sctp => start + SctpBytes,
            PortRange.Icmp or PortRange.Icmpv6 => ParseIcmp(start, flow.Protocol == PortRange.Icmpv6),
            Esp => start + EspBytes,
            _ => start,
        };
    }

    private int ParseIcmp(int start, bool isV6)
    {
        var type = _frame[start];
        // Solicitations and advertisements of routers and neighbors have no application data.
        if (isV6 && type is >= 133 and <= 136)
        {
            IsNeighborDiscovery = _count == 1;
            return _frame.Length;
        }
        var isError = isV6 ? type is >= 1 and <= 4 : type is 3 or 4 or 5 or 11 or 12;
        return isError ? ParseIp(start + IcmpBytes, isV6) : start + IcmpBytes;
    }

    /// <returns>Null if the packet is not one of the overlay.</returns>
    private readonly int? FindInnerFrame(int start, PacketFlow flow)
    {
        if (overlay is not { } tunnel)
            return null;
        if (tunnel.Kind == OverlayKind.Gre)
        {
            // A checksum, a key and a sequence number take four bytes each (RFC 2890).
            var optionalFields = byte.PopCount((byte)(_frame[start] & 0xB0));
            return flow.Protocol == Gre && UInt16At(start + 2) == BridgedEthernet ? start + 4 + (4 * optionalFields) : null;
        }
        var header = start + UdpBytes;
        if (flow.Protocol != PortRange.Udp || flow.Ports?.Destination != tunnel.Port || !Has(header, TunnelBytes))
            return null;
        return header + TunnelBytes + (tunnel.Kind == OverlayKind.Geneve ? (_frame[header] & 0x3F) * 4 : 0);
    }
}
