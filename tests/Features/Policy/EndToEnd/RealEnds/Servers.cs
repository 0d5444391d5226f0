using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>A request that reached a server.</summary>
/// <param name="Source">The client's address as the server saw it.</param>
internal sealed record Arrival(End Server, IPAddress Source);

/// <summary>Echoes requests at all ends, and records them, so that a request shows even if its reply is lost. A request ends with its number.</summary>
internal sealed class Servers : IDisposable
{
    /// <summary>The smallest MTU of IPv6.</summary>
    private const int SmallFragments = 1280;

    private const int UdpHeaderBytes = 8;

    private readonly ConcurrentDictionary<int, Arrival> _arrivals = [];
    private readonly List<Socket> _sockets = [];

    public Servers(IEnumerable<End> ends)
    {
        foreach (var (end, address) in ends.SelectMany(_ => DualAddress.Families, (end, isV6) => (end, end.Address[isV6])))
        {
            var listener = Bind(end, address, SocketType.Stream, TargetPort.Open);
            listener.Listen();
            _ = AcceptAsync(end, listener);
            _ = EchoDatagramsAsync(end, Bind(end, address, SocketType.Dgram, TargetPort.Open));
            _ = WatchClosedPortAsync(end, Bind(end, address, SocketType.Raw, 0));
        }
    }

    public static int BytesOf(Traffic traffic) => traffic switch { Traffic.Tcp => 4000, Traffic.FragmentedUdp => 3000, _ => sizeof(int) };

    public static Socket Open(End end, IPAddress address, SocketType type)
    {
        using var network = NetworkNamespace.Open(end.Namespace.NetnsPath);
        var socket = network.Run(() => new Socket(address.AddressFamily, type, type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp));
        // The userspace datapath has no path MTU discovery for fragments of IPv6 (docs/reference/datapaths.md).
        const int Ipv6Mtu = 24;
        if (type == SocketType.Dgram && address.AddressFamily == AddressFamily.InterNetworkV6 && !LabDatapath.Default.IsKernel)
            socket.SetRawSocketOption((int)SocketOptionLevel.IPv6, Ipv6Mtu, BitConverter.GetBytes(SmallFragments));
        return socket;
    }

    public Arrival? ArrivalOf(int request) => _arrivals.GetValueOrDefault(request);

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    private Socket Bind(End end, IPAddress address, SocketType type, int port)
    {
        var socket = Open(end, address, type);
        _sockets.Add(socket);
        socket.Bind(new IPEndPoint(address, port));
        return socket;
    }

    private void Record(End server, ReadOnlySpan<byte> request, EndPoint? client) =>
        _arrivals[BinaryPrimitives.ReadInt32BigEndian(request[^sizeof(int)..])] = new Arrival(server, ((IPEndPoint)client!).Address);

    private async Task AcceptAsync(End server, Socket listener)
    {
        while (true)
            _ = EchoStreamAsync(server, await listener.AcceptAsync());
    }

    private async Task EchoStreamAsync(End server, Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var request = new byte[BytesOf(Traffic.Tcp)];
        await stream.ReadExactlyAsync(request);
        Record(server, request, socket.RemoteEndPoint);
        await stream.WriteAsync(request);
    }

    private async Task EchoDatagramsAsync(End server, Socket socket)
    {
        var buffer = new byte[ushort.MaxValue];
        while (true)
        {
            var received = await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!);
            var request = buffer.AsMemory(0, received.ReceivedBytes);
            Record(server, request.Span, received.RemoteEndPoint);
            await socket.SendToAsync(request, received.RemoteEndPoint);
        }
    }

    /// <summary>A raw socket gets a copy of each datagram, and leaves the port closed. So a refusal by a proxy can't pass for the server's.</summary>
    private async Task WatchClosedPortAsync(End server, Socket socket)
    {
        var (buffer, datagramBytes) = (new byte[ushort.MaxValue], UdpHeaderBytes + BytesOf(Traffic.UdpToClosedPort));
        while (true)
        {
            var received = await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!);
            var ipHeaderBytes = socket.AddressFamily == AddressFamily.InterNetwork ? 4 * (buffer[0] & 0xf) : 0;
            var datagram = buffer.AsSpan(ipHeaderBytes..received.ReceivedBytes);
            if (datagram.Length == datagramBytes && BinaryPrimitives.ReadUInt16BigEndian(datagram[2..]) == TargetPort.Closed)
                Record(server, datagram, received.RemoteEndPoint);
        }
    }
}
