using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Writes one section of a pcapng file (draft-ietf-opsawg-pcapng), little-endian. All interfaces are Ethernet, so that libpcap reads it too.</summary>
internal sealed class PcapngWriter(Stream output)
{
    /// <summary>The size of the block that <see cref="WriteStatistics"/> writes.</summary>
    public const int StatisticsBytes = 52;

    private const uint SectionHeader = 0x0A0D0D0A, InterfaceDescription = 1, NameResolution = 4, InterfaceStatistics = 5, EnhancedPacket = 6;
    private const uint ByteOrderMagic = 0x1A2B3C4D, Inbound = 1, Outbound = 2;
    private const ushort Ethernet = 1, Comment = 1, Application = 4, InterfaceName = 2, Description = 3, TimeResolution = 9, PacketFlags = 2;
    private const ushort Received = 4, Dropped = 5, Ipv4Name = 1, Ipv6Name = 2;
    private const byte Nanoseconds = 9;
    private const int BlockOverheadBytes = 12, PacketOverheadBytes = 44, MaxTextBytes = 4096;

    private readonly ArrayBufferWriter<byte> _body = new();

    public long BytesWritten { get; private set; }

    public static int SizeOf(in CapturedPacket packet) => PacketOverheadBytes + Padded(packet.Data.Length);

    /// <summary>Must be the first call.</summary>
    public void WriteHeader(string application, string comment)
    {
        Add(ByteOrderMagic);
        // Version 1.0, and a section of unknown length.
        Add(1);
        Add(uint.MaxValue);
        Add(uint.MaxValue);
        AddOption(Comment, Text(comment));
        AddOption(Application, Text(application));
        WriteBlock(SectionHeader);
    }

    /// <summary>Interfaces are numbered from 0, in the order of these calls.</summary>
    public void WriteInterface(string name, string description)
    {
        Add(Ethernet);
        Add(CaptureLimits.MaxPacketBytes);
        AddOption(InterfaceName, Text(name));
        AddOption(Description, Text(description));
        AddOption(TimeResolution, [Nanoseconds]);
        WriteBlock(InterfaceDescription);
    }

    /// <summary>Lets Wireshark show a name instead of an address.</summary>
    public void WriteName(IpAddress address, string name)
    {
        // A record has the layout of an option.
        AddOption(address.IsV6 ? Ipv6Name : Ipv4Name, [.. address.ToIPAddress().GetAddressBytes(), .. Text(name), 0]);
        WriteBlock(NameResolution);
    }

    public void WritePacket(in CapturedPacket packet)
    {
        Add((uint)packet.Interface);
        AddTime(packet.UnixNanoseconds);
        Add((uint)packet.Data.Length);
        Add((uint)packet.OriginalBytes);
        AddPadded(packet.Data.Span);
        AddOptionHeader(PacketFlags, sizeof(uint));
        Add(packet.IsOutgoing ? Outbound : Inbound);
        WriteBlock(EnhancedPacket);
    }

    /// <summary>Writes an interface's totals, which Wireshark shows among the file's properties.</summary>
    public void WriteStatistics(int @interface, DateTimeOffset at, long packets, long dropped)
    {
        Add((uint)@interface);
        AddTime((at - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick);
        foreach (var (option, count) in (ReadOnlySpan<(ushort, long)>)[(Received, packets + dropped), (Dropped, dropped)])
        {
            AddOptionHeader(option, sizeof(long));
            Add((uint)count);
            Add((uint)(count >> 32));
        }
        WriteBlock(InterfaceStatistics);
    }

    private static int Padded(int length) => (length + 3) & ~3;

    /// <summary>tshark prints these texts to a terminal, and users choose some of them.</summary>
    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(Printable.Escape(text[..Math.Min(text.Length, MaxTextBytes)]));

    private void Add(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_body.GetSpan(sizeof(uint)), value);
        _body.Advance(sizeof(uint));
    }

    private void AddTime(long nanoseconds)
    {
        Add((uint)(nanoseconds >> 32));
        Add((uint)nanoseconds);
    }

    private void AddPadded(ReadOnlySpan<byte> value)
    {
        _body.Write(value);
        _body.Write("\0\0\0"u8[..(Padded(value.Length) - value.Length)]);
    }

    private void AddOptionHeader(ushort code, int length) => Add(code | ((uint)length << 16));

    private void AddOption(ushort code, ReadOnlySpan<byte> value)
    {
        AddOptionHeader(code, value.Length);
        AddPadded(value);
    }

    private void WriteBlock(uint type)
    {
        // The end of the options, or of the name records.
        Add(0);
        var length = _body.WrittenCount + BlockOverheadBytes;
        Add((uint)length);
        Span<byte> header = stackalloc byte[2 * sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(header, type);
        BinaryPrimitives.WriteInt32LittleEndian(header[sizeof(uint)..], length);
        output.Write(header);
        output.Write(_body.WrittenSpan);
        _body.ResetWrittenCount();
        BytesWritten += length;
    }
}
