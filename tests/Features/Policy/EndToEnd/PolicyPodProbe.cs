using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux;

namespace Fabric.EndToEnd;

/// <summary>
/// A pod that serves TCP and UDP on the ports 80 and 81, and asks others. The sockets are the pod's, the process is the test's: a socket stays in the
/// network namespace in which it was made.
/// </summary>
public sealed class PolicyPodProbe : IDisposable
{
    private readonly NetworkNamespace _network;
    private readonly CancellationTokenSource _end = new();
    private readonly List<Socket> _sockets = [];
    private readonly Socket[] _askers;
    private readonly ConcurrentDictionary<int, TaskCompletionSource> _asked = new();
    private static int s_questions;

    public PolicyPodProbe(string name, Pod pod)
    {
        (Name, Pod) = (name, pod);
        _network = NetworkNamespace.Open(pod.Namespace.NetnsPath);
        foreach (var port in Reach.Ports)
        {
            _ = AcceptAsync(Open(SocketType.Stream, port));
            _ = EchoAsync(Open(SocketType.Dgram, port));
        }
        _askers = [Open(SocketType.Dgram, 0)];
        _ = HearAsync(_askers[0]);
    }

    /// <summary>As in x/a.</summary>
    public string Name { get; }

    public Pod Pod { get; }

    /// <summary>Whether another pod answers within the time.</summary>
    public Task<bool> ReachesAsync(PolicyPodProbe other, Service service, TimeSpan within)
    {
        var to = new IPEndPoint(IPAddress.Parse(service.IsV6 ? other.Pod.AddressV6 : other.Pod.Address), service.Port);
        return service.IsUdp ? AsksAsync(to, within) : ConnectsAsync(to, within);
    }

    /// <summary>Serves TCP on one more port.</summary>
    public void Serve(int port) => _ = AcceptAsync(Open(SocketType.Stream, port));

    /// <summary>A connection that stays open, with a first exchange over it.</summary>
    public async Task<Socket> ConnectAsync(PolicyPodProbe other, int port)
    {
        var socket = _network.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        await socket.ConnectAsync(new IPEndPoint(IPAddress.Parse(other.Pod.Address), port));
        return socket;
    }

    /// <summary>Whether a byte sent over the connection comes back within the time.</summary>
    public static async Task<bool> EchoesAsync(Socket connection, TimeSpan within)
    {
        using var deadline = new CancellationTokenSource(within);
        var buffer = new byte[1];
        try
        {
            await connection.SendAsync(buffer, deadline.Token);
            return await connection.ReceiveAsync(buffer, deadline.Token) == 1;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _end.Cancel();
        foreach (var socket in _sockets)
            socket.Dispose();
        _network.Dispose();
        Pod.Dispose();
        _end.Dispose();
    }

    private async Task<bool> ConnectsAsync(IPEndPoint to, TimeSpan within)
    {
        using var socket = _network.Run(() => new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        using var deadline = new CancellationTokenSource(within);
        try
        {
            await socket.ConnectAsync(to, deadline.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>The same source port each time, so that the connection of an earlier question may still be known.</summary>
    private async Task<bool> AsksAsync(IPEndPoint to, TimeSpan within)
    {
        var question = Interlocked.Increment(ref s_questions);
        var answer = _asked[question] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, question);
        await _askers[0].SendToAsync(bytes, Mapped(to));
        try
        {
            await answer.Task.WaitAsync(within);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
        finally
        {
            _asked.TryRemove(question, out _);
        }
    }

    private async Task HearAsync(Socket socket)
    {
        var buffer = new byte[sizeof(int)];
        while (await ReceiveAsync(socket, buffer) is not null)
        {
            if (_asked.TryGetValue(BinaryPrimitives.ReadInt32BigEndian(buffer), out var answer))
                answer.TrySetResult();
        }
    }

    private async Task EchoAsync(Socket socket)
    {
        var buffer = new byte[sizeof(int)];
        while (await ReceiveAsync(socket, buffer) is { } from)
            await socket.SendToAsync(buffer, from);
    }

    private async Task AcceptAsync(Socket listener)
    {
        listener.Listen(512);
        while (!_end.IsCancellationRequested)
        {
            try
            {
                _ = AnswerAsync(await listener.AcceptAsync(_end.Token));
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or SocketException)
            {
                return;
            }
        }
    }

    private async Task AnswerAsync(Socket connection)
    {
        using (connection)
        {
            var buffer = new byte[1];
            try
            {
                while (await connection.ReceiveAsync(buffer, _end.Token) > 0)
                    await connection.SendAsync(buffer, _end.Token);
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException)
            {
                // The other side is gone, or the test is over.
            }
        }
    }

    /// <summary>Null: the pod is gone. An ICMP error about an earlier datagram is no reason to stop.</summary>
    private async Task<EndPoint?> ReceiveAsync(Socket socket, byte[] buffer)
    {
        while (true)
        {
            try
            {
                return (await socket.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.IPv6Any, 0), _end.Token)).RemoteEndPoint;
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionRefused or SocketError.HostUnreachable or SocketError.ConnectionReset)
            {
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or SocketException)
            {
                return null;
            }
        }
    }

    private Socket Open(SocketType type, int port)
    {
        var socket = _network.Run(() =>
        {
            var made = new Socket(AddressFamily.InterNetworkV6, type, type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp) { DualMode = true };
            made.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            made.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
            return made;
        });
        _sockets.Add(socket);
        return socket;
    }

    private static IPEndPoint Mapped(IPEndPoint to) => new(to.Address.MapToIPv6(), to.Port);
}

/// <summary>What a pod is asked for.</summary>
public readonly record struct Service(bool IsUdp, int Port, bool IsV6)
{
    public string PortText => $"{(IsUdp ? "udp" : "tcp")}/{Port}";

    public override string ToString() => $"{PortText} over {(IsV6 ? "IPv6" : "IPv4")}";
}
