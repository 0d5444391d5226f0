namespace Fabric.Ovs.OpenFlow;

/// <summary>The counters of a meter (OpenFlow 1.5.1, 7.3.5.12).</summary>
/// <param name="Id">The meter's number.</param>
/// <param name="Packets">The number of packets that the meter has processed.</param>
/// <param name="Dropped">The number of packets that its first band has dropped.</param>
public sealed record MeterStatistics(uint Id, ulong Packets, ulong Dropped)
{
    private const int HeaderLength = 40, LengthOffset = 4, PacketsOffset = 16;

    internal static void Read(ReadOnlySpan<byte> body, List<MeterStatistics> into)
    {
        while (body.Length >= HeaderLength)
        {
            var entry = body[..Math.Clamp(new WireReader(body[LengthOffset..]).U16(), HeaderLength, body.Length)];
            into.Add(new MeterStatistics(new WireReader(entry).U32(), new WireReader(entry[PacketsOffset..]).U64(),
                entry.Length > HeaderLength ? new WireReader(entry[HeaderLength..]).U64() : 0));
            body = body[entry.Length..];
        }
    }
}
