using System.Net.Sockets;

namespace Fabric.Ovs;

/// <summary>Reads a socket in batches. It uses no asynchronous operation, after which .NET would wake two threads for each arriving message.</summary>
/// <param name="socket">Non-blocking.</param>
/// <param name="awaitsReply">While it holds after a send, the socket is read after short delays, which grow up to the interval.</param>
internal sealed class PolledSocket(Socket socket, TimeSpan interval, Func<bool> awaitsReply, TimeProvider time)
{
    /// <summary>A read of this size shortens the next interval, so that the sender's queue does not overflow.</summary>
    private const int BusyBytes = 16 * 1024, BusySpeedUp = 10;

    private static readonly TimeSpan s_shortest = TimeSpan.FromMilliseconds(1);

    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isBusy;

    /// <summary>Ends the current wait. Can be called on any thread.</summary>
    public void Wake() => Volatile.Read(ref _woken).TrySetResult();

    public async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        var replyDelay = s_shortest;
        while (true)
        {
            var delay = _isBusy ? interval / BusySpeedUp : interval;
            if (replyDelay < delay && awaitsReply())
                (delay, replyDelay) = (replyDelay, replyDelay * 2);
            using (time.CreateTimer(static self => ((PolledSocket)self!).Wake(), this, delay, Timeout.InfiniteTimeSpan))
                await _woken.Task.ConfigureAwait(false);
            Volatile.Write(ref _woken, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            var count = socket.Receive(buffer.Span, SocketFlags.None, out var error);
            _isBusy = count >= BusyBytes;
            if (error != SocketError.WouldBlock)
                return error == SocketError.Success ? count : throw new SocketException((int)error);
        }
    }

    public async ValueTask<int> SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (true)
        {
            var count = socket.Send(bytes.Span, SocketFlags.None, out var error);
            Wake();
            if (count > 0 || error != SocketError.WouldBlock)
                return count > 0 ? count : throw new SocketException((int)error);
            await Task.Delay(s_shortest, time).ConfigureAwait(false);
        }
    }
}
