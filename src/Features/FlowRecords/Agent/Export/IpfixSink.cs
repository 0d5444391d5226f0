using System.Buffers.Binary;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Sends IPFIX over UDP. The observation domain is a hash of the node's name.</summary>
internal sealed class IpfixSink(string host, int port, NodeName node) : IFlowSink
{
    private readonly IpfixEncoder _encoder = new(BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(node.Value))));
    private Socket? _socket;

    public async Task SendAsync(IReadOnlyList<TrafficRecord> records, CancellationToken cancellationToken)
    {
        try
        {
            if (_socket is null)
            {
                _socket = new Socket(SocketType.Dgram, ProtocolType.Udp);
                await _socket.ConnectAsync(host, port, cancellationToken);
            }
            foreach (var message in _encoder.Encode(records, DateTimeOffset.UtcNow))
                await _socket.SendAsync(message, cancellationToken);
        }
        catch (SocketException e)
        {
            // The next attempt resolves the name again.
            Dispose();
            throw new IOException(e.Message, e);
        }
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }
}
