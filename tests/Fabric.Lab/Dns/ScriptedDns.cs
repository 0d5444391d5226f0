using System.Net;
using System.Net.Sockets;
using Fabric.Linux;

namespace Fabric.Lab;

/// <summary>A DNS server on UDP and TCP whose answers a function makes, for answers that no real server gives or that change with each query.</summary>
public sealed class ScriptedDns : IDisposable
{
    private readonly Socket _udp, _tcp;
    private readonly Func<byte[], byte[]> _answer;

    /// <param name="answer">Gets a query, on any thread.</param>
    public ScriptedDns(LabNamespace at, IPAddress address, Func<byte[], byte[]> answer)
    {
        using var network = NetworkNamespace.Open(at.NetnsPath);
        (_udp, _tcp) = network.Run(() =>
            (new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp), new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp)));
        _answer = answer;
        _udp.ReceiveBufferSize = 1 << 22;
        _udp.Bind(new IPEndPoint(address, 53));
        _tcp.Bind(new IPEndPoint(address, 53));
        _tcp.Listen();
        new Thread(ServeDatagrams) { IsBackground = true }.Start();
        _ = ServeStreamsAsync();
    }

    public void Dispose()
    {
        _udp.Dispose();
        _tcp.Dispose();
    }

    private void ServeDatagrams()
    {
        var (buffer, from) = (new byte[4096], new SocketAddress(_udp.AddressFamily));
        try
        {
            while (true)
            {
                if (_udp.ReceiveFrom(buffer, SocketFlags.None, from) is > 0 and var count)
                    _udp.SendTo(_answer(buffer[..count]), SocketFlags.None, from);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was disposed.
        }
    }

    private async Task ServeStreamsAsync()
    {
        try
        {
            while (true)
                _ = ServeAsync(await _tcp.AcceptAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was disposed.
        }
    }

    private async Task ServeAsync(Socket accepted)
    {
        await using var stream = new NetworkStream(accepted, ownsSocket: true);
        try
        {
            while (true)
                await stream.WriteAsync(DnsWire.Framed(_answer(await LabDns.ReadFramedAsync(stream, CancellationToken.None))));
        }
        catch (IOException)
        {
            // The client has closed the connection.
        }
    }
}
