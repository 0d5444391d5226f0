using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Bench;

/// <summary>Pods that each send a datagram to one pod every few milliseconds. None is answered, so policies judge each one.</summary>
internal sealed class DatagramStream : IDisposable
{
    private const int Port = 8080;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    private readonly Socket _receiver;
    private readonly Socket[] _senders;
    private readonly IPEndPoint _target;
    private readonly long[] _received;
    private readonly Thread[] _threads;
    private long _sent;
    private volatile bool _hasEnded;

    public DatagramStream(LabNamespace target, IPAddress address, params LabNamespace[] senders)
    {
        (_target, _received) = (new IPEndPoint(address, Port), new long[senders.Length]);
        (_receiver, _senders) = (Open(target), [.. senders.Select(Open)]);
        (_receiver.ReceiveTimeout, _receiver.ReceiveBufferSize) = (200, 4 << 20);
        _receiver.Bind(_target);
        _threads = [new Thread(Send), new Thread(Receive)];
        Array.ForEach(_threads, thread => thread.Start());
    }

    public bool IsPaused { get; set; }

    /// <summary>How many have arrived from a sender, by its position.</summary>
    public long ReceivedFrom(int sender) => Interlocked.Read(ref _received[sender]);

    /// <summary>Pauses until nothing is on its way any more.</summary>
    /// <returns>How many of a sender's datagrams have not arrived so far.</returns>
    public async Task<long> CountLostAsync(int sender)
    {
        IsPaused = true;
        await Task.Delay(TimeSpan.FromSeconds(1));
        var lost = Interlocked.Read(ref _sent) - ReceivedFrom(sender);
        IsPaused = false;
        return lost;
    }

    public void Dispose()
    {
        _hasEnded = true;
        Array.ForEach(_threads, thread => thread.Join());
        Array.ForEach([_receiver, .. _senders], socket => socket.Dispose());
    }

    private static Socket Open(LabNamespace pod)
    {
        using var inside = NetworkNamespace.Open(pod.NetnsPath);
        return inside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
    }

    private void Send()
    {
        for (; !_hasEnded; Thread.Sleep(Interval))
        {
            if (IsPaused)
                continue;
            foreach (var (index, sender) in _senders.Index())
                sender.SendTo([(byte)index], _target);
            Interlocked.Increment(ref _sent);
        }
    }

    private void Receive()
    {
        var datagram = new byte[1];
        while (!_hasEnded)
        {
            if (_receiver.Receive(datagram, SocketFlags.None, out var error) == 1 && error == SocketError.Success)
                Interlocked.Increment(ref _received[datagram[0]]);
        }
    }
}
