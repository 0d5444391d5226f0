namespace Fabric.Capture;

/// <summary>Holds packets briefly, to merge those of several interfaces and nodes in the order of their timestamps.</summary>
/// <remarks>The delay is measured on this machine, so a node with a wrong clock holds nothing up.</remarks>
internal sealed class ReorderBuffer(TimeProvider time)
{
    /// <summary>Several times the interval at which agents send their packets.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(750);

    private const int MaxBytes = 32 << 20;

    private readonly PriorityQueue<(CapturedPacket Packet, long Arrival), (long Time, long Number)> _packets = new();
    private long _added, _bytes;

    public void Add(IEnumerable<CapturedPacket> packets)
    {
        var arrival = time.GetTimestamp();
        foreach (var packet in packets)
        {
            _packets.Enqueue((packet, arrival), (packet.UnixNanoseconds, _added++));
            _bytes += PcapngWriter.SizeOf(packet);
        }
    }

    /// <param name="isFinal">Whether no further packets will come.</param>
    public IEnumerable<CapturedPacket> TakeDue(bool isFinal)
    {
        var now = time.GetTimestamp();
        while (_packets.TryPeek(out var oldest, out _) && (isFinal || _bytes > MaxBytes || time.GetElapsedTime(oldest.Arrival, now) >= Delay))
        {
            _packets.Dequeue();
            _bytes -= PcapngWriter.SizeOf(oldest.Packet);
            yield return oldest.Packet;
        }
    }
}
