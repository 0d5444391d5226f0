using System.Net;
using System.Net.Sockets;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Sockets;
using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

/// <summary>A client and a server in a network namespace whose sockets are read as a pod's are.</summary>
internal sealed class SocketRig : IDisposable
{
    private const int Port = 8080;
    private const ushort Zone = 1;

    private readonly LabNamespace _lab = LabNamespace.Create("pod", ipv6: true);
    private readonly ConnectionSums _sums = new(A, TimeProvider.System) { DefaultZone = Zone };
    private readonly ConnectionIndex _index = new();
    private readonly NetworkErrorLog _errors = new();
    private readonly List<Socket> _sockets = [];
    private readonly SortedSet<string> _seen = new(StringComparer.Ordinal);
    private readonly SocketObservations _observations;
    private readonly NetworkNamespace _namespace;
    private readonly NetworkStack _stack;
    private readonly TcpSockets _table;
    private readonly IPAddress _client, _server;
    private readonly Socket _listener;

    public SocketRig(bool isV6)
    {
        (_client, _server) = (IPAddress.Parse(isV6 ? "fd00::1" : "10.0.0.1"), IPAddress.Parse(isV6 ? "fd00::2" : "10.0.0.2"));
        _lab.Run("sh", "-ec", $"""
            echo 0 > /proc/sys/net/ipv6/conf/lo/disable_ipv6; ip link set lo up mtu 1500 gso_max_segs 1
            ip address add {_client} dev lo {(isV6 ? "nodad" : "")}; ip address add {_server} dev lo {(isV6 ? "nodad" : "")}
            """);
        (_observations, _namespace) = (new SocketObservations(_sums, _index), NetworkNamespace.Open(_lab.NetnsPath).LeaveMount());
        _stack = new NetworkStack(_namespace, IpAddress.From(_client), new SocketTracker(_observations, _ => Zone), _errors);
        _stack.Open();
        _stack.ReadClosed(subscribe: true, DateTimeOffset.UtcNow);
        _table = _namespace.Run(TcpSockets.Open);
        _listener = NewSocket(_server, Port);
        _listener.Listen(2);
        _stack.List(DateTimeOffset.UtcNow);
    }

    public static void Abort(Socket socket)
    {
        socket.LingerState = new LingerOption(true, 0);
        socket.Dispose();
    }

    public static async Task SendAsync(Socket from, Socket to, int bytes)
    {
        await from.SendAsync(new byte[bytes]);
        await to.ReceiveAsync(new byte[bytes]);
    }

    public static async Task ExchangeAsync(Socket client, Socket server)
    {
        await SendAsync(client, server, 100);
        await SendAsync(server, client, 200);
    }

    public void Run(string script) => _lab.Run("sh", "-ec", script);

    public void Drop(string match) =>
        Run($"nft 'add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; add rule inet t c {match} drop'");

    /// <summary>Blocks, because the kernel would count the wait for a free thread as the connection's idle time.</summary>
    public Socket Dial()
    {
        var client = NewSocket(_client, 0);
        var key = new ConnectionKey(Zone, PortRange.Tcp, IpAddress.From(_client), IpAddress.From(_server), Port);
        _index.Add(key, (ushort)((IPEndPoint)client.LocalEndPoint!).Port);
        client.Connect(_server, Port);
        return client;
    }

    /// <summary>Makes an attempt that fails and that the datapath does not see. After a blocking attempt, the kernel would forget the destination.</summary>
    public async Task DialUntrackedAsync()
    {
        using var client = NewSocket(_client, 0);
        await Assert.ThrowsAsync<SocketException>(() => client.ConnectAsync(_server, Port + 1));
    }

    public async Task DialLocalhostAsync()
    {
        using var client = NewSocket(_client, 0);
        await Assert.ThrowsAsync<SocketException>(() =>
            client.ConnectAsync(_client.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback, Port));
    }

    public (Socket Client, Socket Server) Connect()
    {
        var (client, server) = (Dial(), _listener.Accept());
        _sockets.Add(server);
        return (client, server);
    }

    /// <summary>The kernel measures with its own clock, so this waits until the socket itself reports the time.</summary>
    public Task IdleAsync(Socket client, int milliseconds) => LabWait.UntilAsync(() =>
    {
        var isIdle = false;
        _table.List(socket => isIdle |= socket.Local.Equals(client.LocalEndPoint)
            && Math.Min(socket.Info.SinceDataSentMs, socket.Info.SinceDataReceivedMs) >= milliseconds);
        return Task.FromResult(isIdle);
    }, "the connection is idle", TimeSpan.FromSeconds(30));

    /// <summary>Reads the sockets until they have shown all the expected outcomes, details and errors.</summary>
    /// <returns>All that they have shown.</returns>
    public async Task<string> ObserveAsync(string expected)
    {
        try
        {
            await LabWait.UntilAsync(() =>
            {
                Read();
                return Task.FromResult(_seen.IsSupersetOf(expected.Split(' ')));
            }, expected, TimeSpan.FromSeconds(20));
        }
        catch (LabException)
        {
            // The caller's comparison shows what is missing.
        }
        Read();
        return string.Join(' ', _seen);
    }

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _table.Dispose();
        _stack.Dispose();
        _lab.Dispose();
    }

    private Socket NewSocket(IPAddress address, int port)
    {
        var socket = _namespace.Run(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        _sockets.Add(socket);
        socket.Bind(new IPEndPoint(address, port));
        return socket;
    }

    private void Read()
    {
        var now = DateTimeOffset.UtcNow;
        _stack.List(now);
        _observations.Release(now, isIndexComplete: true, HostTraffic.None, now);
        _seen.UnionWith(_errors.TakeDue(now, isQuery: true).Where(error => error.Kind != NetworkErrorKind.ResetsSent).Select(error => $"{error.Kind}"));
        foreach (var (key, sum) in _sums.Drain())
        {
            (string Name, long? Count)[] facts =
            [
                ($"{key.Outcome}", key.Outcome is null ? 0 : 1), ("idle", sum.Tcp?.IdleFailures), ("large", sum.Tcp?.LargeStalls), ("gap", sum.Tcp?.ReplyGaps),
                ("window", sum.Tcp?.ZeroWindows), ("silent", sum.Tcp?.Silent), ("late", sum.Tcp?.LateResets), ("reply", sum.Tcp?.Replies?.Count),
            ];
            _seen.UnionWith(facts.Where(fact => fact.Count > 0).Select(fact => fact.Name));
        }
    }
}
