using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Answers requests by TCP and UDP, until it is given a fault.</summary>
internal sealed class FaultyServer : IDisposable
{
    public const int SmallBytes = 100, LargeBytes = 6000;

    /// <summary>A partial fault hits one in this many of a client's calls.</summary>
    public const int PartialPeriod = 3;

    private const int NumberOffset = 0, SizeOffset = 4, ReplySizeOffset = 8;

    private static readonly TimeSpan s_shortKeepAlive = SteadyClient.Pause * 1.2;

    private readonly CancellationTokenSource _stop = new();
    private readonly Socket _listener;
    private volatile FaultKind _fault;
    private volatile bool _isPartial;

    public FaultyServer(LabNamespace at, IPEndPoint address)
    {
        (_listener, var udp) = (LabDns.Open(at, address.Address, SocketType.Stream), LabDns.Open(at, address.Address, SocketType.Dgram));
        _listener.Bind(address);
        udp.Bind(address);
        _listener.Listen();
        _stop.Token.Register(_listener.Dispose);
        _stop.Token.Register(udp.Dispose);
        _ = AcceptAsync();
        _ = ServeDatagramsAsync(udp);
    }

    public static byte[] Request(int number, int bytes, int replyBytes)
    {
        var request = new byte[bytes];
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(NumberOffset), number);
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(SizeOffset), bytes);
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(ReplySizeOffset), replyBytes);
        return request;
    }

    public void Break(FaultKind fault, bool isPartial)
    {
        (_isPartial, _fault) = (isPartial, fault);
        if (fault == FaultKind.AcceptQueueFull)
            _listener.Listen(1);
    }

    public void Dispose() => _stop.Cancel();

    private static int Field(byte[] request, int offset) => BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(offset));

    private FaultKind FaultOf(byte[] request) => !_isPartial || Field(request, NumberOffset) % PartialPeriod == 0 ? _fault : FaultKind.None;

    private async Task ServeDatagramsAsync(Socket socket)
    {
        var request = new byte[SmallBytes];
        while (true)
        {
            var client = (await socket.ReceiveFromAsync(request, socket.LocalEndPoint!)).RemoteEndPoint;
            if (FaultOf(request) != FaultKind.ServerHangs)
                await socket.SendToAsync(new byte[SmallBytes], client);
        }
    }

    private async Task AcceptAsync()
    {
        while (_fault != FaultKind.AcceptQueueFull)
            _ = ServeAsync(await _listener.AcceptAsync());
    }

    private async Task ServeAsync(Socket accepted)
    {
        using var socket = accepted;
        await using var stream = new NetworkStream(socket);
        var request = new byte[LargeBytes];
        for (var isFirst = true; ; isFirst = false)
        {
            using var idle = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            if (_fault == FaultKind.ShortKeepAlive && !isFirst)
                idle.CancelAfter(s_shortKeepAlive);
            // A server that hangs completely leaves the request unread.
            await socket.ReceiveAsync(request.AsMemory(0, 1), SocketFlags.Peek, idle.Token);
            if (_fault == FaultKind.ServerHangs && !_isPartial)
                await HangAsync();
            await stream.ReadExactlyAsync(request.AsMemory(0, SmallBytes), _stop.Token);
            await stream.ReadExactlyAsync(request.AsMemory(SmallBytes..Field(request, SizeOffset)), _stop.Token);
            switch (FaultOf(request))
            {
                case FaultKind.ServerHangs:
                    await HangAsync();
                    return;
                case FaultKind.ServerResets:
                    socket.Close(timeout: 0);
                    return;
                case FaultKind.ServerCloses:
                    socket.Shutdown(SocketShutdown.Both);
                    return;
                default:
                    await stream.WriteAsync(new byte[Field(request, ReplySizeOffset)], _stop.Token);
                    break;
            }
        }
    }

    private Task HangAsync() => new TaskCompletionSource().Task.WaitAsync(_stop.Token);
}
