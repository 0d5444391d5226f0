using System.Buffers.Binary;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Fabric.Remoting;

/// <summary>One connection between agents. Each frame has a 32-bit little-endian length prefix.</summary>
/// <remarks>
/// Akka calls <see cref="Write"/> and closes the association. The read loop notifies Akka, and only the write loop writes to the stream. The send queue is
/// bounded in bytes: when it is full, <see cref="Write"/> returns false and Akka retries later.
/// </remarks>
internal sealed class TlsAssociation(Address local, Address remote, Stream stream, TlsTransportSetup setup) : AssociationHandle(local, remote)
{
    private const int HeaderBytes = 4;

    /// <summary>Small frames are sent together: each write is a TLS record.</summary>
    private const int BatchBytes = 1 << 14;

    private readonly Channel<ByteString> _queue = Channel.CreateUnbounded<ByteString>(new UnboundedChannelOptions { SingleReader = true });
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _queuedBytes;

    /// <summary>Why the connection closed. Only the first reason is kept, because later failures follow from it.</summary>
    private string? _closeReason;

    /// <summary>Completes when the connection has ended on this side.</summary>
    public Task Closed => _closed.Task;

    public override bool Write(ByteString payload)
    {
        if (Interlocked.Add(ref _queuedBytes, payload.Length) <= setup.Limits.MaxQueueBytes && _queue.Writer.TryWrite(payload))
            return true;
        Interlocked.Add(ref _queuedBytes, -payload.Length);
        return false;
    }

    [Obsolete("Obsolete in Akka, which still calls it; use Close")]
    public override void Disassociate() => Close();

    /// <summary>Flushes the send queue, then closes the connection.</summary>
    public void Close()
    {
        SetCloseReason("this agent closed it");
        _queue.Writer.TryComplete();
    }

    /// <summary>Reads and writes until either side closes. It does not throw, because a failure affects only this connection.</summary>
    /// <returns>Why it ended.</returns>
    public async Task<string> RunAsync()
    {
        var reading = ReadAsync();
        var writing = WriteAsync();
        await Task.WhenAny(reading, writing);
        Close();
        // Give the peer time to read the remaining data and close. Closing immediately would reset the connection and discard that data.
        _stopping.CancelAfter(setup.Limits.CloseTimeout);
        await Task.WhenAll(reading, writing);
        await stream.DisposeAsync();
        _stopping.Dispose();
        _closed.TrySetResult();
        return _closeReason!;
    }

    private void SetCloseReason(string cause) => Interlocked.CompareExchange(ref _closeReason, cause, null);

    private string Describe(Exception e) => e is OperationCanceledException
        ? $"a frame took longer than {setup.Limits.FrameTimeout.TotalSeconds:0} s"
        : e.GetBaseException().Message;

    private async Task ReadAsync()
    {
        IHandleEventListener? listener = null;
        var isInFrame = false;
        try
        {
            listener = await ReadHandlerSource.Task.WaitAsync(_stopping.Token);
            var header = new byte[HeaderBytes];
            var rate = new FrameRateLimiter(setup.Limits.MaxFramesPerSecond, TimeProvider.System);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            while (await stream.ReadAsync(header, _stopping.Token) is > 0 and var read)
            {
                isInFrame = true;
                deadline.CancelAfter(setup.Limits.FrameTimeout);
                await stream.ReadExactlyAsync(header.AsMemory(read), deadline.Token);
                var length = BinaryPrimitives.ReadInt32LittleEndian(header);
                if (length < 0 || length > setup.Limits.MaxFrameBytes)
                    throw new RefusedException(ConnectionRefusal.OversizedFrame);
                var payload = new byte[length];
                await stream.ReadExactlyAsync(payload, deadline.Token);
                deadline.CancelAfter(Timeout.InfiniteTimeSpan);
                isInFrame = false;
                listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(payload)));
                if (rate.Take() is var pause && pause > TimeSpan.Zero)
                    await Task.Delay(pause, TimeProvider.System, _stopping.Token);
            }
            SetCloseReason("the other agent closed it");
        }
        catch (RefusedException e)
        {
            SetCloseReason(e.Message);
            setup.Counters.RecordRefusal(e.Refusal);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            SetCloseReason($"reading failed: {Describe(e)}");
            if (isInFrame && !_stopping.IsCancellationRequested)
                setup.Counters.RecordRefusal(ConnectionRefusal.BrokenFrame);
        }
        listener?.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    private async Task WriteAsync()
    {
        var batch = new MemoryStream();
        var header = new byte[HeaderBytes];
        try
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            while (await _queue.Reader.WaitToReadAsync(_stopping.Token))
            {
                batch.SetLength(0);
                while (batch.Length < BatchBytes && _queue.Reader.TryRead(out var payload))
                {
                    Interlocked.Add(ref _queuedBytes, -payload.Length);
                    BinaryPrimitives.WriteInt32LittleEndian(header, payload.Length);
                    batch.Write(header);
                    payload.WriteTo(batch);
                }
                deadline.CancelAfter(setup.Limits.FrameTimeout);
                await stream.WriteAsync(batch.GetBuffer().AsMemory(0, (int)batch.Length), deadline.Token);
                deadline.CancelAfter(Timeout.InfiniteTimeSpan);
                if (batch.Capacity > 4 * BatchBytes)
                    batch = new MemoryStream();
            }
            if (stream is System.Net.Security.SslStream tls)
                await tls.ShutdownAsync().WaitAsync(_stopping.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            SetCloseReason($"writing failed: {Describe(e)}");
            // Stop the read loop, which notifies Akka of the disassociation.
            await _stopping.CancelAsync();
        }
    }
}
