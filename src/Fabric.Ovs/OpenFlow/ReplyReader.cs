namespace Fabric.Ovs.OpenFlow;

/// <summary>Decodes the bodies of replies.</summary>
internal static class ReplyReader
{
    private const int NameLength = 16;

    /// <summary>Reads the flows in one message of a multipart reply (ofp_flow_desc; OpenFlow 1.5.1, 7.3.5.2).</summary>
    internal static void ReadFlows(ReadOnlySpan<byte> body, List<FlowStatistics> into)
    {
        while (body.Length >= 2)
        {
            var length = (body[0] << 8) | body[1];
            if (length < 24 || length > body.Length)
                throw OpenFlowException.Malformed($"flow description of length {length}");
            into.Add(ReadFlow(body[..length]));
            body = body[length..];
        }
    }

    /// <summary>
    /// Whether an update of a flow monitor reports changes that were not made by this connection (ofp_flow_update_header; OpenFlow 1.5.1, 7.3.5.18).
    /// </summary>
    /// <param name="isUnwatched">Selects the flows to ignore, by table and cookie.</param>
    internal static bool HasForeignChanges(ReadOnlySpan<byte> body, Func<byte, ulong, bool> isUnwatched)
    {
        const ushort abbreviated = 4;
        const int cookieOffset = 16, fullLength = 24;
        while (body.Length > 0)
        {
            var r = new WireReader(body);
            var length = r.U16();
            if (length < 8 || length > body.Length) throw OpenFlowException.Malformed($"flow update of length {length}");
            if (r.U16() != abbreviated && (length < fullLength || !isUnwatched(r.U8(), new WireReader(body[cookieOffset..]).U64()))) return true;
            body = body[length..];
        }

        return false;
    }

    private static FlowStatistics ReadFlow(ReadOnlySpan<byte> entry)
    {
        var r = new WireReader(entry);
        r.Skip(4);
        var table = r.U8();
        r.Skip(1);
        var priority = r.U16();
        var idle = r.U16();
        var hard = r.U16();
        var flags = (FlowFlags)r.U16();
        var importance = r.U16();
        var cookie = r.U64();
        var match = MatchReader.Read(ref r);
        var (packets, bytes, age) = ReadStatistics(ref r);
        var flow = new Flow
        {
            Table = table, Priority = priority, Cookie = cookie, Match = match, IdleTimeout = idle,
            HardTimeout = hard, Flags = flags, Importance = importance,
            Actions = ActionReader.ReadInstructions(r.Take(r.Remaining)),
        };
        return new FlowStatistics(flow, packets, bytes, age);
    }

    /// <summary>OXS statistics (OpenFlow 1.5.1, 7.2.4.1): reserved, length, entries of class 0x8002, padding.</summary>
    private static (ulong Packets, ulong Bytes, TimeSpan Age) ReadStatistics(ref WireReader r)
    {
        r.Skip(2);
        var length = r.U16();
        if (length < 4) throw OpenFlowException.Malformed($"statistics of length {length}");
        var entries = new WireReader(r.Take(length - 4));
        r.Skip(-length & 7);
        ulong packets = 0, bytes = 0;
        var age = TimeSpan.Zero;
        while (entries.Remaining > 0)
        {
            var header = entries.U32();
            var value = new WireReader(entries.Take((int)(header & 0xff)));
            switch (header >> 9)
            {
                case (0x8002 << 7) | 0:
                    age = TimeSpan.FromSeconds(value.U32()) + TimeSpan.FromTicks(value.U32() / 100);
                    break;
                case (0x8002 << 7) | 4:
                    packets = value.U64();
                    break;
                case (0x8002 << 7) | 5:
                    bytes = value.U64();
                    break;
            }
        }

        return (packets, bytes, age);
    }
}
