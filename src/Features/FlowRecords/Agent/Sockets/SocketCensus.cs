using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using Fabric.Linux;
using Fabric.Linux.Sockets;

namespace Fabric.FlowRecords.Agent;

/// <summary>The ports from which a namespace's clients connect.</summary>
/// <param name="ReusesClosed">Whether a port in TIME_WAIT can be used again (tcp_tw_reuse).</param>
internal readonly record struct SourcePorts(int First, int Last, bool ReusesClosed)
{
    public static SourcePorts Default => new(32768, 60999, false);

    public int Count => Last - First + 1;

    /// <summary>Reads the settings of the calling thread's namespace.</summary>
    /// <exception cref="SystemCallException">They can't be read.</exception>
    public static SourcePorts Read() =>
        Sysctl.Proc.Read("net/ipv4/ip_local_port_range").Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is [var first, var last]
            ? new(int.Parse(first, CultureInfo.InvariantCulture), int.Parse(last, CultureInfo.InvariantCulture),
                Sysctl.Proc.Read("net/ipv4/tcp_tw_reuse") == "1")
            : Default;

    public bool Contains(int port) => port >= First && port <= Last;
}

/// <summary>What one list of a namespace's sockets shows as a whole: its servers' queues, and its clients' use of source ports.</summary>
internal sealed class SocketCensus(SourcePorts sourcePorts)
{
    private const int MaxEntries = 1024;

    /// <summary>A few ports are reserved or bound, or became free a moment ago.</summary>
    private const double UsedUpShare = 0.98;

    private readonly Dictionary<(IPAddress Source, IPEndPoint Target), (TcpSocket Example, int All, int Closed)> _destinations = [];

    /// <summary>Each listening port's waiting connections, and its backlog.</summary>
    public Dictionary<int, (uint Waiting, uint Backlog)> Listeners { get; } = [];

    /// <summary>For each listening port, the connections with a request that the application has not read.</summary>
    public Dictionary<int, int> Unread { get; } = [];

    /// <summary>The destinations for which no source port is left.</summary>
    public IEnumerable<(TcpSocket Example, bool IsMostlyClosed)> UsedUp => _destinations.Values
        .Where(use => use.All - (sourcePorts.ReusesClosed ? use.Closed : 0) >= UsedUpShare * sourcePorts.Count)
        .Select(use => (use.Example, 2 * use.Closed > use.All));

    /// <summary>A server may have stopped listening, or begun after the list. Its connections then still come from a source port to another port.</summary>
    public bool IsServer(in TcpSocket socket) =>
        Listeners.ContainsKey(socket.Local.Port) || !sourcePorts.Contains(socket.Local.Port) && socket.Remote.Port >= 1024;

    /// <summary>The kernel lists the listening sockets first.</summary>
    public void Add(in TcpSocket socket)
    {
        if (socket.State == TcpState.Listen)
        {
            if (Listeners.Count < MaxEntries && Listeners.GetValueOrDefault(socket.Local.Port).Waiting <= socket.ReceiveQueue)
                Listeners[socket.Local.Port] = (socket.ReceiveQueue, socket.SendQueue);
        }
        else if (IsServer(socket))
        {
            if (Unread.Count < MaxEntries && SocketClassifier.IsUnread(socket))
                Unread[socket.Local.Port] = Unread.GetValueOrDefault(socket.Local.Port) + 1;
        }
        else if (_destinations.Count < MaxEntries || _destinations.ContainsKey((socket.Local.Address, socket.Remote)))
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_destinations, (socket.Local.Address, socket.Remote), out _);
            use = (socket, use.All + 1, use.Closed + (socket.State == TcpState.TimeWait ? 1 : 0));
        }
    }

    /// <summary>Frees what is needed only right after the list.</summary>
    public void Trim()
    {
        _destinations.Clear();
        _destinations.TrimExcess();
    }
}
