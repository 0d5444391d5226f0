namespace Fabric.Ovs.OpenFlow;

/// <summary>A packet that a flow sent to the controller (OpenFlow 1.5.1, 7.4.1).</summary>
/// <param name="Table">The flow's table.</param>
/// <param name="Cookie">The flow's cookie.</param>
/// <param name="Metadata">
/// The packet's metadata in that table: ingress port, tunnel, registers, and its connection's state, addresses and ports. A field that is zero is
/// omitted.
/// </param>
public sealed record PacketIn(byte Table, ulong Cookie, Match Metadata)
{
    /// <summary>The length of the whole frame in bytes.</summary>
    public int Length { get; init; }

    /// <summary>The Ethernet frame.</summary>
    public ReadOnlyMemory<byte> Frame { get; init; }

    internal static PacketIn Read(ReadOnlySpan<byte> body)
    {
        var r = new WireReader(body);
        // buffer_id
        r.Skip(4);
        var length = r.U16();
        // reason
        r.Skip(1);
        var (table, cookie, metadata) = (r.U8(), r.U64(), MatchReader.Read(ref r));
        r.Skip(Math.Min(2, r.Remaining));
        return new PacketIn(table, cookie, metadata) { Length = length, Frame = r.Take(r.Remaining).ToArray() };
    }
}
