using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>One attempt at a case's connection.</summary>
internal sealed class Probe
{
    /// <summary>TCP_MAXSEG, and a value for it that fits the smallest MTU of IPv6.</summary>
    private const int TcpMaxSegment = 2, SmallSegments = 1200;

    /// <summary>Path MTU discovery costs a datagram in each direction.</summary>
    private static readonly TimeSpan s_resendInterval = TimeSpan.FromMilliseconds(400);

    private static int s_count;

    private readonly int _number = Interlocked.Increment(ref s_count);
    private readonly IPAddress _source;
    private readonly byte[] _request;
    private bool _isAnswered;
    private string _failure = "no answer";

    public Probe(Case drawn, CancellationToken cancellationToken)
    {
        (Case, _source, _request) = (drawn, SourceOf(drawn), new byte[Servers.BytesOf(drawn.Traffic)]);
        BinaryPrimitives.WriteInt32BigEndian(_request.AsSpan(^sizeof(int)..), _number);
        Completion = RunAsync(cancellationToken);
    }

    public Case Case { get; }

    public Task Completion { get; }

    /// <returns>Null if the probe has done what the verdict says.</returns>
    public string? FaultAgainst(Verdict verdict, Servers servers)
    {
        var arrival = servers.ArrivalOf(_number);
        if (arrival is null)
            return _isAnswered ? "it was answered, but reached no server" : verdict.IsAllowed ? $"it reached no server ({_failure})" : null;
        if (!verdict.IsAllowed || arrival.Server != Case.Route.Server)
            return $"it reached {arrival.Server} from {arrival.Source}";
        if (!_isAnswered)
            return $"it arrived from {arrival.Source}, but the reply did not ({_failure})";
        return ExpectedSource() is { } source && !source.Equals(arrival.Source) ? $"it arrived from {arrival.Source} instead of {source}" : null;
    }

    /// <summary>A pod sees its client's address. A node's own connections come from the second address of its pod CIDR.</summary>
    /// <returns>Null if the server is no pod, or is the client.</returns>
    private IPAddress? ExpectedSource()
    {
        var route = Case.Route;
        if (route.Server.Kind != EndKind.Pod || route.Server == route.Client)
            return null;
        if (route.Client.Kind != EndKind.Node || route.IsFromOtherNode)
            return _source;
        return WithHost(IPNetwork.Parse(RackLab.PodCidrOf(route.Client.Node!, Case.IsV6)).BaseAddress, 2);
    }

    /// <summary>Each external client has a new address, so that no server knows its path MTU yet.</summary>
    private IPAddress SourceOf(Case drawn)
    {
        const int FirstHost = 256, Hosts = 60_000;
        var client = drawn.Route.Client;
        return client.Kind == EndKind.Outside
            ? WithHost(client.Address.Networks(RealEndsLab.OutsideHostBytes)[drawn.IsV6 ? 1 : 0].BaseAddress, FirstHost + _number % Hosts)
            : client.Address[drawn.IsV6];
    }

    private static IPAddress WithHost(IPAddress network, int host)
    {
        var bytes = network.GetAddressBytes();
        var low = bytes.AsSpan(^sizeof(ushort)..);
        BinaryPrimitives.WriteUInt16BigEndian(low, (ushort)(BinaryPrimitives.ReadUInt16BigEndian(low) + host));
        return new IPAddress(bytes);
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        var client = Case.Route.Client;
        using var socket = Servers.Open(client, _source, Case.Traffic == Traffic.Tcp ? SocketType.Stream : SocketType.Dgram);
        if (client.Kind == EndKind.Outside)
            socket.Bind(new IPEndPoint(_source, 0));
        // The userspace datapath corrupts an ICMPv6 "packet too big" for a pod whose connection it translates (docs/reference/datapaths.md).
        if (!LabDatapath.Default.IsKernel && Case is { IsV6: true, Traffic: Traffic.Tcp, Route: { Client.Kind: EndKind.Pod, Dialled: not Dialled.Server } })
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpMaxSegment, BitConverter.GetBytes(SmallSegments));
        try
        {
            await socket.ConnectAsync(Case.Target, cancellationToken);
            var reply = Case.Traffic == Traffic.Tcp
                ? await ExchangeStreamAsync(socket, cancellationToken)
                : await ExchangeDatagramsAsync(socket, cancellationToken);
            (_isAnswered, _failure) = (reply.AsSpan().SequenceEqual(_request), "another reply");
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused && Case.Traffic == Traffic.UdpToClosedPort)
        {
            _isAnswered = true;
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            _failure = e.Message;
        }
        catch (OperationCanceledException)
        {
            // No answer.
        }
    }

    private async Task<byte[]> ExchangeStreamAsync(Socket socket, CancellationToken cancellationToken)
    {
        _failure = "connected, but no answer";
        await using var stream = new NetworkStream(socket);
        await stream.WriteAsync(_request, cancellationToken);
        var reply = new byte[_request.Length];
        await stream.ReadExactlyAsync(reply, cancellationToken);
        return reply;
    }

    private async Task<byte[]> ExchangeDatagramsAsync(Socket socket, CancellationToken cancellationToken)
    {
        var reply = new byte[_request.Length];
        while (true)
        {
            using var resend = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            resend.CancelAfter(s_resendInterval);
            try
            {
                await socket.SendAsync(_request, cancellationToken);
                return reply[..await socket.ReceiveAsync(reply, resend.Token)];
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException { SocketErrorCode: SocketError.MessageSize })
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }
}
