using System.Buffers;
using System.Buffers.Binary;

namespace Fabric.Capture;

/// <summary>An Ethernet frame as it was captured.</summary>
/// <param name="Interface">The interface's number: a node's own in a batch, and the file's afterwards.</param>
/// <param name="OriginalBytes">Its length before it was truncated.</param>
internal readonly record struct CapturedPacket(int Interface, long UnixNanoseconds, bool IsOutgoing, int OriginalBytes, ReadOnlyMemory<byte> Data);

/// <summary>Packets one after another, as an agent sends them.</summary>
internal static class PacketBatch
{
    private const int TimeAt = 4, OriginalAt = 12, LengthAt = 16, DirectionAt = 20, HeaderBytes = 21;

    public static void Append(IBufferWriter<byte> batch, in CapturedPacket packet)
    {
        var header = batch.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, packet.Interface);
        BinaryPrimitives.WriteInt64LittleEndian(header[TimeAt..], packet.UnixNanoseconds);
        BinaryPrimitives.WriteInt32LittleEndian(header[OriginalAt..], packet.OriginalBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header[LengthAt..], packet.Data.Length);
        header[DirectionAt] = packet.IsOutgoing ? (byte)1 : (byte)0;
        batch.Advance(HeaderBytes);
        batch.Write(packet.Data.Span);
    }

    /// <exception cref="IOException">The batch is truncated.</exception>
    public static List<CapturedPacket> Read(ReadOnlyMemory<byte> batch)
    {
        var packets = new List<CapturedPacket>();
        while (!batch.IsEmpty)
        {
            var header = batch.Span;
            var length = header.Length < HeaderBytes ? -1 : BinaryPrimitives.ReadInt32LittleEndian(header[LengthAt..]);
            if (length < 0 || length > header.Length - HeaderBytes)
                throw new IOException("a batch of packets is truncated");
            packets.Add(new CapturedPacket(BinaryPrimitives.ReadInt32LittleEndian(header), BinaryPrimitives.ReadInt64LittleEndian(header[TimeAt..]),
                header[DirectionAt] != 0, BinaryPrimitives.ReadInt32LittleEndian(header[OriginalAt..]), batch.Slice(HeaderBytes, length)));
            batch = batch[(HeaderBytes + length)..];
        }
        return packets;
    }
}
