namespace Fabric.DomainNames.Agent;

/// <summary>The packets that wait for the event loop. Each pod has a share that no other pod can take. Thread-safe.</summary>
internal sealed class PacketInbox
{
    /// <summary>A pod may always queue this many packets, and more while the inbox has room.</summary>
    public const int Share = 64;

    private const int MaxPerPod = 2048, MaxTotal = 8192;

    private readonly Lock _lock = new();
    private readonly Dictionary<uint, int> _countByPort = [];
    private List<ReceivedPacket> _packets = [];

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
                return _packets.Count == 0;
        }
    }

    /// <returns>False if the packet was dropped.</returns>
    public bool TryAdd(ReceivedPacket packet)
    {
        lock (_lock)
        {
            var count = _countByPort.GetValueOrDefault(packet.Port);
            var hasRoom = count < MaxPerPod && _packets.Count < MaxTotal;
            if (count >= Share && !hasRoom)
                return false;
            _countByPort[packet.Port] = count + 1;
            _packets.Add(packet);
            return true;
        }
    }

    /// <summary>Empties the inbox.</summary>
    /// <returns>The packets in the order of their arrival.</returns>
    public List<ReceivedPacket> Take()
    {
        lock (_lock)
        {
            (var packets, _packets) = (_packets, []);
            _countByPort.Clear();
            return packets;
        }
    }
}
