using System.Buffers.Binary;
using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Linux.Route;
using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>An ICMP error about one of the probe's connections.</summary>
/// <param name="Kind">Null for "time exceeded".</param>
internal sealed record IcmpReport(IpAddress Sender, NetworkErrorKind? Kind);

/// <summary>Reads the client's interface during a probe: its own new connections to the port, and the ICMP errors about the probe's. Thread-safe.</summary>
internal sealed class ConnectionWatch : IDisposable
{
    private const int FrameBytes = 512, BufferBytes = 1 << 20, MaxConnections = 16, EnoughConnections = 4, MaxFramesPerRead = 1024;

    // linux/bpf_common.h
    private const ushort LoadHalf = 0x28, LoadByte = 0x30, LoadHalfAtX = 0x48, LoadX = 0x01, LoadXFromIpHeaderLength = 0xb1, Jump = 0x05, JumpIfEqual = 0x15,
        Return = 0x06;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(25);

    private readonly Lock _lock = new();
    private readonly Dictionary<ushort, WatchedConnection> _connections = [];
    private readonly Dictionary<ushort, IcmpReport> _errors = [];
    private readonly TaskCompletionSource _firstEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _frame = new byte[FrameBytes];
    private readonly ProbeSockets _sockets;
    private readonly PacketSocket? _tap;
    private readonly ushort _port;
    private int? _reportedMtu;

    /// <param name="link">The interface of the client's route; null if it has none. Only Ethernet is read.</param>
    public ConnectionWatch(ProbeSockets sockets, Link? link, ushort port, CancellationToken deadline)
    {
        (_sockets, _port) = (sockets, port);
        _tap = link?.Mac.GetAddressBytes().Length == 6 ? PacketSocket.Open(sockets.Namespace, link.Index, FilterFor(port), BufferBytes) : null;
        Done = RunAsync(deadline);
    }

    /// <summary>Completes at the deadline, or when enough connections have ended.</summary>
    public Task Done { get; }

    public Task FirstEnd => _firstEnd.Task;

    public ImmutableArray<ObservedConnection> Observed =>
        Read<ImmutableArray<ObservedConnection>>(() => [.. _connections.Values.Where(seen => seen.IsTelling).Select(seen => seen.Result)]);

    /// <summary>The MTU in the last "fragmentation needed" or "packet too big".</summary>
    public int? ReportedMtu => Read(() => _reportedMtu);

    public IcmpReport? ErrorOf(ushort sourcePort) => Read(() => _errors.GetValueOrDefault(sourcePort));

    public void Dispose() => _tap?.Dispose();

    /// <summary>Keeps ICMP, and TCP from or to the port.</summary>
    private static BpfInstruction[] FilterFor(ushort port) =>
    [
        new(LoadHalf, 0, 0, 12), new(JumpIfEqual, 0, 3, 0x0800), new(LoadXFromIpHeaderLength, 0, 0, 14), new(LoadByte, 0, 0, 23), new(Jump, 0, 0, 3),
        new(JumpIfEqual, 0, 10, 0x86dd), new(LoadX, 0, 0, 40), new(LoadByte, 0, 0, 20),
        new(JumpIfEqual, 6, 0, PortRange.Icmp), new(JumpIfEqual, 5, 0, PortRange.Icmpv6), new(JumpIfEqual, 0, 5, PortRange.Tcp),
        new(LoadHalfAtX, 0, 0, 14), new(JumpIfEqual, 2, 0, port), new(LoadHalfAtX, 0, 0, 16), new(JumpIfEqual, 0, 1, port),
        new(Return, 0, 0, FrameBytes), new(Return, 0, 0, 0),
    ];

    private async Task RunAsync(CancellationToken deadline)
    {
        while (_tap is not null && !deadline.IsCancellationRequested)
        {
            await Task.WhenAny(Task.Delay(s_pollInterval, _sockets.Time, deadline));
            var ended = Read(() => _connections.Values.Count(seen => seen is { HasEnded: true, IsTelling: true }));
            if (ended > 0)
                _firstEnd.TrySetResult();
            if (ended >= EnoughConnections)
                return;
        }
    }

    /// <summary>Takes in the queued frames, and then reads a result.</summary>
    private T Read<T>(Func<T> result)
    {
        lock (_lock)
        {
            for (var count = 0; count < MaxFramesPerRead && _tap?.Receive(_frame) is { } received; count++)
            {
                if (IpPacket.OfFrame(_frame.AsMemory(0, received.Bytes)) is not { } packet)
                    continue;
                if (packet.Protocol == PortRange.Tcp)
                    OnSegment(packet, received.IsOutgoing);
                else if (!received.IsOutgoing && packet.Payload.Length >= 8)
                    OnIcmp(packet);
            }
            return result();
        }
    }

    private void OnSegment(IpPacket segment, bool isFromClient)
    {
        var (clientPort, serverPort) = isFromClient ? (segment.SourcePort, segment.DestinationPort) : (segment.DestinationPort, segment.SourcePort);
        var (client, server) = isFromClient ? (segment.Source, segment.Destination) : (segment.Destination, segment.Source);
        if (serverPort != _port || client != _sockets.Request.Source || _sockets.IsOwnPort(clientPort) || !_sockets.IsTarget(server))
            return;
        if (isFromClient && WatchedConnection.Opens(segment) && _connections.Count < MaxConnections)
            _connections.TryAdd(clientPort, new WatchedConnection());
        _connections.GetValueOrDefault(clientPort)?.Add(segment, isFromClient);
    }

    private void OnIcmp(IpPacket packet)
    {
        var (icmp, isV6) = (packet.Payload.ToArray(), packet.Source.IsV6);
        var (isUnreachable, isExpired, isTooBig) = isV6 ? (icmp[0] == 1, icmp[0] == 3, icmp[0] == 2) : (icmp[0] == 3, icmp[0] == 11, icmp is [3, 4, ..]);
        if (isTooBig)
            _reportedMtu = BinaryPrimitives.ReadUInt16BigEndian(icmp.AsSpan(6));
        else if ((isUnreachable || isExpired) && IpPacket.Of(packet.Payload[8..]) is { } quoted && _sockets.IsOwnPort(quoted.SourcePort))
            _errors.TryAdd(quoted.SourcePort, new IcmpReport(packet.Source, isExpired ? null : IcmpError.KindOf(icmp[1], isV6)));
    }
}
