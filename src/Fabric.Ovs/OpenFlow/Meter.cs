using System.Globalization;

namespace Fabric.Ovs.OpenFlow;

/// <summary>A meter that drops what exceeds a rate (OpenFlow 1.5.1, 7.3.4.5).</summary>
/// <param name="Id">From 1 up.</param>
/// <param name="RateKilobits">Kilobits per second. 0 for a meter with unsupported flags or bands, which this library only lists.</param>
/// <param name="BurstKilobits">The burst size in kilobits.</param>
public sealed record Meter(uint Id, uint RateKilobits, uint BurstKilobits)
{
    /// <summary>The meter for all packet-ins (OFPM_CONTROLLER). No flow refers to it, so deleting it deletes no flow.</summary>
    public const uint Controller = 0xffff_fffe;

    /// <summary>
    /// The largest safe burst of a meter for packet-ins; no larger packet passes it. For a reassembled datagram of nearly 64 KiB, Open vSwitch overflows
    /// the message's length, which breaks the connection.
    /// </summary>
    public const uint MaxControllerBurstKilobits = 500;

    private const int HeaderLength = 8, BandLength = 16;
    private const ushort Kilobits = 1, Burst = 4, Statistics = 8, DropBand = 1;

    /// <summary>As <c>ovs-ofctl dump-meters</c> prints it.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"meter={(Id == Controller ? "controller" : Id)} kbps burst bands=type=drop rate={RateKilobits} burst_size={BurstKilobits}");

    internal void WriteTo(WireWriter w)
    {
        w.U16(Kilobits | Burst);
        w.U32(Id);
        w.U16(DropBand);
        w.U16(BandLength);
        w.U32(RateKilobits);
        w.U32(BurstKilobits);
        w.Zero(4);
    }

    /// <summary>Reads the meters in one message of a multipart reply.</summary>
    internal static void Read(ReadOnlySpan<byte> body, List<Meter> into)
    {
        while (body.Length > 0)
        {
            var r = new WireReader(body);
            var length = r.U16();
            if (length < HeaderLength || length > body.Length) throw OpenFlowException.Malformed($"meter of length {length}");
            var flags = r.U16() & ~Statistics;
            var id = r.U32();
            var isKnown = flags == (Kilobits | Burst) && length == HeaderLength + BandLength && r.U16() == DropBand;
            if (isKnown) r.Skip(2);
            into.Add(isKnown ? new Meter(id, r.U32(), r.U32()) : new Meter(id, 0, 0));
            body = body[length..];
        }
    }
}
