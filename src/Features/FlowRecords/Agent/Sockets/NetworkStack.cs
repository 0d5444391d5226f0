using System.Net;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Reads the counters and TCP sockets of one pod, or of the host. It keeps the namespace alive until it is disposed. One thread at a time.</summary>
/// <remarks>The methods throw <see cref="SystemCallException"/>, <see cref="NetlinkException"/> or <see cref="IOException"/> on kernel errors.</remarks>
internal sealed class NetworkStack : IDisposable
{
    /// <summary>The descriptors that it keeps open.</summary>
    public const int Descriptors = 4;

    /// <summary>A pod decides how many sockets it has, so these limit the work of one list and of one read of events.</summary>
    private const int MaxSockets = 100_000, MaxEvents = 2000;

    private readonly NetworkNamespace _namespace;
    private readonly IpAddress? _address;
    private readonly NetworkErrorLog _errors;
    private readonly StackCounters _counters = new();
    private readonly LoopbackAttempts _loopback = new();
    private NetworkCounters? _snmp;
    private TcpSockets? _sockets;
    private ClosedTcpSockets? _closed;
    private SocketCensus _census = new(SourcePorts.Default);
    private (DateTimeOffset At, long Opens)? _counted;
    private bool _hasMissedCloses;

    /// <param name="ns">Disposed with this object.</param>
    /// <param name="address">Names the pod in its errors; null for the host.</param>
    public NetworkStack(NetworkNamespace ns, IpAddress? address, SocketTracker tracker, NetworkErrorLog errors) =>
        (_namespace, _address, Tracker, _errors) = (ns, address, tracker, errors);

    public SocketTracker Tracker { get; }

    /// <summary>Null before the first list.</summary>
    public DateTimeOffset? ListedAt { get; private set; }

    public DateTimeOffset? CountedAt => _counted?.At;

    /// <summary>When its counters last showed retransmissions, resets or failed attempts.</summary>
    public DateTimeOffset? TroubleAt { get; private set; }

    /// <summary>New connections per second, in both directions.</summary>
    public double ConnectionRate { get; private set; }

    /// <summary>Whether a list may show something new.</summary>
    public bool IsActive => ListedAt is null || _counters.HasChanged || Tracker.IsWatching || Tracker.HasUndecided || HasUsedUpPorts;

    public bool HasTrouble => _counters.HasTrouble || Tracker.HasUndecided;

    /// <summary>Whether the runtime has deleted the namespace without a CNI DEL. The kernel removes the pod's link only once this is disposed.</summary>
    public bool IsDeleted => !_namespace.IsOwn && !File.Exists(_namespace.Name);

    private bool HasUsedUpPorts { get; set; }

    public void Open() => _namespace.Run(() =>
    {
        _snmp = NetworkCounters.Open("snmp");
        _sockets = TcpSockets.Open();
        _closed = ClosedTcpSockets.Open();
        ReadRareCounters();
        _counters.ReadSnmp(_snmp);
        _counters.Mark();
    });

    public void ReadCounters(DateTimeOffset now)
    {
        _counters.ReadSnmp(_snmp!);
        if (_counted is var (at, opens) && now > at)
            ConnectionRate = (_counters.Opens - opens) / (now - at).TotalSeconds;
        _counted = (now, _counters.Opens);
        TroubleAt = _counters.HasTrouble ? now : TroubleAt;
    }

    /// <param name="subscribe">Whether the sockets that are closed from now on are wanted.</param>
    /// <returns>The number of sockets that were closed since the last call.</returns>
    public int ReadClosed(bool subscribe, DateTimeOffset now)
    {
        var wasSubscribed = _closed!.IsSubscribed;
        _closed.IsSubscribed = subscribe;
        _hasMissedCloses |= !subscribe;
        return wasSubscribed ? ReadEvents(now) : 0;
    }

    public void List(DateTimeOffset now)
    {
        // A socket is reported as closed after the counters have changed, so the events that are waiting belong to the counters read below.
        ReadEvents(now);
        var sourcePorts = _namespace.Run(() =>
        {
            ReadRareCounters();
            return SourcePorts.Read();
        });
        _counters.ReadSnmp(_snmp!);
        Tracker.DecideResets(_counters.Increase(StackCounter.TcpExtTCPAbortOnClose), now);
        ListSockets(sourcePorts, now);
        ReportErrors(sourcePorts, ListedAt ?? now, now);
        _counters.Mark();
        _census.Trim();
        (ListedAt, _hasMissedCloses) = (now, false);
    }

    public void Dispose()
    {
        _snmp?.Dispose();
        _sockets?.Dispose();
        _closed?.Dispose();
        _namespace.Dispose();
    }

    private int ReadEvents(DateTimeOffset now) => _closed!.Read(socket =>
    {
        if (socket.Remote.Port == 0 || _census.IsServer(socket))
            return;
        if (IPAddress.IsLoopback(socket.Remote.Address))
            _loopback.Add(socket);
        else
            Tracker.OnClientClosed(socket, () => _sockets!.StateOf(socket.Local, socket.Remote) is TcpState.TimeWait or TcpState.FinWait2, now);
    }, MaxEvents);

    /// <summary>Runs inside the namespace. These files are opened each time, because an open one holds 8 KiB of the kernel's memory.</summary>
    private void ReadRareCounters()
    {
        foreach (var name in (string[])(System.Net.Sockets.Socket.OSSupportsIPv6 ? ["netstat", "snmp6"] : ["netstat"]))
        {
            using var file = NetworkCounters.Open(name);
            _counters.Read(file);
        }
    }

    private void ListSockets(SourcePorts sourcePorts, DateTimeOffset now)
    {
        var count = 0;
        _census = new SocketCensus(sourcePorts);
        Tracker.BeginList();
        try
        {
            _sockets!.List(socket =>
            {
                if (++count > MaxSockets)
                    throw new OperationCanceledException();
                _census.Add(socket);
                if (socket.State == TcpState.Listen)
                    return;
                if (!IPAddress.IsLoopback(socket.Remote.Address))
                    Tracker.OnOpen(socket, _census.IsServer(socket), now);
                else if (!_census.IsServer(socket))
                    _loopback.Add(socket);
            });
        }
        catch (OperationCanceledException)
        {
            _sockets!.Dispose();
            _sockets = _namespace.Run(TcpSockets.Open);
        }
    }

    private void ReportErrors(SourcePorts sourcePorts, DateTimeOffset since, DateTimeOffset now)
    {
        // An idle namespace is not listed, so its errors began when its counters were last read without a change.
        since = now - since < TimeSpan.FromMinutes(1) ? since : now.AddMinutes(-1);
        foreach (var (kind, count) in _counters.Errors)
            _errors.Add(Error(kind, count));
        var overflows = _counters.Increase(StackCounter.TcpExtListenOverflows);
        var full = _census.Listeners.Where(listener => listener.Value.Waiting > listener.Value.Backlog || overflows > 0 && _census.Listeners.Count == 1);
        foreach (var (port, queue) in overflows > 0 ? full.DefaultIfEmpty() : full)
            _errors.Add(Error(NetworkErrorKind.AcceptQueueFull, overflows) with { Port = (ushort)port, Limit = queue.Backlog });
        foreach (var (port, connections) in _census.Unread)
            _errors.Add(Error(NetworkErrorKind.NotReading, connections) with { Port = (ushort)port });
        foreach (var (address, port, count) in _loopback.TakeFailures().Where(_ => _address is not null))
            _errors.Add(Error(NetworkErrorKind.Localhost, count) with { Peer = address, Port = port, Limit = _census.Listeners.ContainsKey(port) ? 1 : 0 });
        HasUsedUpPorts = false;
        foreach (var (example, isMostlyClosed) in _census.UsedUp)
        {
            HasUsedUpPorts = true;
            Tracker.OnSourcePortsUsedUp(example, now);
            _errors.Add(Error(isMostlyClosed ? NetworkErrorKind.SourcePortsClosed : NetworkErrorKind.SourcePortsOpen, 1) with
            {
                Peer = IpAddress.From(example.Remote.Address), Port = (ushort)example.Remote.Port, Limit = sourcePorts.Count,
            });
        }
        if (_address is not null && _census.Listeners.Count > 0 && _counters.Increase(StackCounter.TcpOutRsts) is > 0 and var sent)
            _errors.Add(Error(NetworkErrorKind.ResetsSent, sent));
        var ownResets = _counters.Increase(StackCounter.TcpExtTCPAbortOnClose) + _counters.Increase(StackCounter.TcpExtTCPAbortOnData);
        if (_hasMissedCloses && _counters.Increase(StackCounter.TcpEstabResets) - ownResets is > 0 and var resets)
            _errors.Add(Error(NetworkErrorKind.UnsampledResets, resets));

        NetworkError Error(NetworkErrorKind kind, long count) => new(kind, _address, since, now, count);
    }
}
