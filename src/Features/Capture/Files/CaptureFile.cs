using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Merges the nodes' interfaces and packets into one pcapng file, up to a size or a number of packets.</summary>
/// <remarks>The file is valid after each <see cref="Flush"/>. Writes throw <see cref="IOException"/>.</remarks>
internal sealed class CaptureFile
{
    /// <summary>Enough for the blocks that describe an interface and name its addresses.</summary>
    private const int InterfaceBytes = 4096, MaxNamedAddresses = 4;

    private readonly Stream _output;
    private readonly PcapngWriter _writer;
    private readonly ReorderBuffer _pending;
    private readonly TimeProvider _time;
    private readonly long _maxBytes, _maxPackets;
    private readonly Dictionary<(NodeName Node, int Number), int> _positions = [];
    private readonly List<InterfaceResult> _interfaces = [];
    private readonly List<long> _packets = [];

    public CaptureFile(Stream output, string comment, long maxBytes, long maxPackets, TimeProvider time)
    {
        (_output, _writer, _pending) = (output, new PcapngWriter(output), new ReorderBuffer(time));
        (_maxBytes, _maxPackets, _time) = (maxBytes, maxPackets, time);
        _writer.WriteHeader($"fabric {BuildVersion.Text}", comment);
    }

    /// <summary>Set once the file takes no more packets.</summary>
    public CaptureEndReason? ReachedLimit { get; private set; }

    public long Bytes => _writer.BytesWritten;

    public long Packets { get; private set; }

    public long Dropped => _interfaces.Sum(known => known.Dropped);

    public ImmutableArray<InterfaceResult> Interfaces => [.. _interfaces.Zip(_packets, (known, packets) => known with { Packets = packets })];

    /// <returns>Its name in the file.</returns>
    public string AddInterface(NodeName node, CapturedInterface opened)
    {
        var name = opened.Pod is null ? $"node/{node}:{opened.Device}" : opened.Device == "eth0" ? opened.Pod : $"{opened.Pod}:{opened.Device}";
        if (!HasRoom(InterfaceBytes))
            return name;
        _positions[(node, opened.Number)] = _interfaces.Count;
        _interfaces.Add(new InterfaceResult(name, node, opened.Pod, opened.Device, 0, 0));
        _packets.Add(0);
        // Wireshark shows the description instead of the name, where there is one.
        _writer.WriteInterface(name, opened.Pod is null ? name : $"{name} on {node}");
        foreach (var address in opened.Addresses.Take(MaxNamedAddresses))
            _writer.WriteName(address, opened.Pod ?? node.Value);
        return name;
    }

    public void AddPackets(NodeName node, List<CapturedPacket> packets)
    {
        if (ReachedLimit is null)
        {
            _pending.Add(packets.Where(packet => _positions.ContainsKey((node, packet.Interface)))
                .Select(packet => packet with { Interface = _positions[(node, packet.Interface)] }));
        }
    }

    public void SetDrops(NodeName node, InterfaceDrops drops)
    {
        if (_positions.TryGetValue((node, drops.Number), out var position))
            _interfaces[position] = _interfaces[position] with { Dropped = drops.Dropped };
    }

    /// <summary>Writes the packets that no earlier one is expected to precede.</summary>
    public void Flush() => Write(isFinal: false);

    /// <summary>Writes a block that changes nothing. Only a write finds out that a pipe's reader is gone.</summary>
    public void Probe()
    {
        if (_interfaces.Count > 0 && HasRoom(PcapngWriter.StatisticsBytes))
            WriteStatistics(0);
        _output.Flush();
    }

    /// <summary>Writes the remaining packets, and each interface's totals.</summary>
    public void Complete()
    {
        Write(isFinal: true);
        for (var position = 0; position < _interfaces.Count; position++)
            WriteStatistics(position);
        _output.Flush();
    }

    private void Write(bool isFinal)
    {
        foreach (var packet in _pending.TakeDue(isFinal))
        {
            if (!HasRoom(PcapngWriter.SizeOf(packet)))
                continue;
            _writer.WritePacket(packet);
            _packets[packet.Interface]++;
            if (++Packets == _maxPackets)
                ReachedLimit = CaptureEndReason.CountLimit;
        }
        _output.Flush();
    }

    private bool HasRoom(int bytes)
    {
        if (Bytes + bytes + ((long)_interfaces.Count * PcapngWriter.StatisticsBytes) > _maxBytes)
            ReachedLimit ??= CaptureEndReason.SizeLimit;
        return ReachedLimit is null;
    }

    private void WriteStatistics(int position) => _writer.WriteStatistics(position, _time.GetUtcNow(), _packets[position], _interfaces[position].Dropped);
}
