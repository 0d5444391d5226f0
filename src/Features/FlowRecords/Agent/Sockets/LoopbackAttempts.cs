using System.Net;
using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Counts a pod's failed connections to its own loopback addresses. One thread at a time.</summary>
/// <remarks>Clients try ::1 and then 127.0.0.1, so a port counts only if no connection to it has succeeded since the last report.</remarks>
internal sealed class LoopbackAttempts
{
    private const int MaxPorts = 16;

    private readonly Dictionary<int, (IPAddress Address, int Count)> _failed = [];
    private readonly HashSet<int> _connected = [];

    /// <param name="socket">A client's socket with a loopback address as its peer.</param>
    public void Add(in TcpSocket socket)
    {
        var port = socket.Remote.Port;
        if (socket.Info.BytesAcknowledged > 0 || socket.State == TcpState.TimeWait)
        {
            if (_connected.Count < 16 * MaxPorts)
                _connected.Add(port);
        }
        else if (socket.State == TcpState.Closed && (_failed.Count < MaxPorts || _failed.ContainsKey(port)))
        {
            _failed[port] = (socket.Remote.Address, _failed.GetValueOrDefault(port).Count + 1);
        }
    }

    public List<(IpAddress Address, ushort Port, int Count)> TakeFailures()
    {
        var failures = _failed.Where(port => !_connected.Contains(port.Key))
            .Select(port => (IpAddress.From(port.Value.Address), (ushort)port.Key, port.Value.Count)).ToList();
        _failed.Clear();
        _connected.Clear();
        return failures;
    }
}
