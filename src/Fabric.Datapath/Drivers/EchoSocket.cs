using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>A raw socket for any number of ICMP echo requests at the same time (RFC 792, RFC 4443).</summary>
/// <remarks>System.Net's Ping opens a socket for each request, and the kernel copies every reply to all of them. Thread-safe.</remarks>
public sealed class EchoSocket : IDisposable
{
    private const int HeaderLength = 8;

    private const int RawLevel = 255, IcmpV6Level = 58, FilterOption = 1; // SOL_RAW with ICMP_FILTER, SOL_ICMPV6 with ICMPV6_FILTER

    private const int MtuDiscovery = 10, MtuDiscoveryV6 = 23, MtuProbeMode = 3; // IP_MTU_DISCOVER, IPV6_MTU_DISCOVER, IP_PMTUDISC_PROBE

    private readonly Socket _socket;
    private readonly bool _isV6;
    private readonly IPEndPoint _anyEndPoint;
    private readonly byte _replyType;
    private readonly ushort _identifier = (ushort)RandomNumberGenerator.GetInt32(ushort.MaxValue + 1);
    private readonly ConcurrentDictionary<ushort, Request> _pending = new();
    private int _lastSequence;
    private volatile bool _isClosed;

    /// <exception cref="SocketException">The process lacks CAP_NET_RAW, or the kernel does not support the IP family.</exception>
    public EchoSocket(bool isV6)
        : this(isV6, isV6 ? IPAddress.IPv6Any : IPAddress.Any)
    {
    }

    /// <summary>Sends from one address, without fragmentation, and ignores the route's MTU.</summary>
    /// <exception cref="SocketException">The process lacks CAP_NET_RAW, or the address is not local.</exception>
    public EchoSocket(IpAddress source)
        : this(source.IsV6, source.ToIPAddress()) => _socket.SetRawSocketOption(
            (int)(_isV6 ? SocketOptionLevel.IPv6 : SocketOptionLevel.IP), _isV6 ? MtuDiscoveryV6 : MtuDiscovery, BitConverter.GetBytes(MtuProbeMode));

    private EchoSocket(bool isV6, IPAddress source)
    {
        (_isV6, _replyType, _anyEndPoint) = (isV6, isV6 ? (byte)129 : (byte)0, new IPEndPoint(isV6 ? IPAddress.IPv6Any : IPAddress.Any, 0));
        _socket = isV6
            ? new Socket(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6)
            : new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Icmp);
        _socket.SetRawSocketOption(isV6 ? IcmpV6Level : RawLevel, FilterOption, BlockAllExcept(_replyType, isV6 ? 32 : 4));
        _socket.Bind(new IPEndPoint(source, 0));
        _ = ListenAsync();
    }

    /// <summary>Registers an echo request, so that its reply is recognized. <see cref="Request.Send"/> sends it.</summary>
    public Request CreateRequest(IpAddress target)
    {
        while (true)
        {
            var request = new Request(this, target, (ushort)Interlocked.Increment(ref _lastSequence));
            if (!_pending.TryAdd(request.Sequence, request))
                continue;
            if (_isClosed)
                request.Complete(false);
            return request;
        }
    }

    /// <summary>An ICMP filter that blocks all types but one. A set bit blocks its type.</summary>
    private static byte[] BlockAllExcept(byte type, int length)
    {
        var filter = new byte[length];
        Array.Fill(filter, byte.MaxValue);
        // The filter consists of 32-bit words in host byte order, which is little-endian on all supported hosts.
        filter[type / 8] &= (byte)~(1 << type % 8);
        return filter;
    }

    private async Task ListenAsync()
    {
        var buffer = new byte[2048];
        try
        {
            while (true)
            {
                var received = await _socket.ReceiveFromAsync(buffer, SocketFlags.None, _anyEndPoint).ConfigureAwait(false);
                HandlePacket(buffer.AsSpan(0, received.ReceivedBytes), IpAddress.From(((IPEndPoint)received.RemoteEndPoint).Address));
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // No more replies can be received. Fail the requests, because a timeout would suggest that their targets are down.
            _isClosed = true;
            foreach (var request in _pending.Values)
                request.Complete(false);
        }
    }

    private void HandlePacket(ReadOnlySpan<byte> packet, IpAddress sender)
    {
        // Only IPv4 raw sockets deliver the IP header. Its length is in 32-bit words.
        var header = _isV6 || packet.IsEmpty ? 0 : (packet[0] & 0xf) * 4;
        if (packet.Length < header + HeaderLength)
            return;
        var message = packet[header..];
        if (message[0] == _replyType && BinaryPrimitives.ReadUInt16BigEndian(message[4..]) == _identifier
            && _pending.TryGetValue(BinaryPrimitives.ReadUInt16BigEndian(message[6..]), out var request) && request.Target == sender)
            request.Complete(true);
    }

    private void Send(IpAddress target, ushort sequence, int packetBytes)
    {
        var message = new byte[Math.Max(HeaderLength, packetBytes - (_isV6 ? 40 : 20))];
        message[0] = _isV6 ? (byte)128 : (byte)8;
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(4), _identifier);
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(6), sequence);
        if (!_isV6)
        {
            // Compute the ICMPv4 checksum here: the kernel does so only for ICMPv6.
            var sum = (message[0] << 8) + _identifier + sequence;
            // Adding the carry can cause another.
            sum = (sum & 0xffff) + (sum >> 16);
            BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(2), (ushort)~((sum & 0xffff) + (sum >> 16)));
        }
        _socket.SendTo(message, new IPEndPoint(target.ToIPAddress(), 0));
    }

    public void Dispose() => _socket.Dispose();

    /// <summary>An echo request that awaits its reply. Disposing it unregisters it.</summary>
    public sealed class Request(EchoSocket socket, IpAddress target, ushort sequence) : IDisposable
    {
        private readonly TaskCompletionSource<bool> _reply = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IpAddress Target => target;

        public ushort Sequence => sequence;

        /// <summary>Completes with true when the reply arrives, and with false if the socket can no longer receive.</summary>
        public Task<bool> Reply => _reply.Task;

        /// <summary>Sends a request; it may be repeated.</summary>
        /// <param name="packetBytes">The size including the IP header; 0 for the minimum.</param>
        /// <exception cref="SocketException">There is no route to the target, or the local firewall blocks the packet.</exception>
        public void Send(int packetBytes = 0) => socket.Send(target, sequence, packetBytes);

        public void Complete(bool isAlive) => _reply.TrySetResult(isAlive);

        public void Dispose() => socket._pending.TryRemove(sequence, out _);
    }
}
