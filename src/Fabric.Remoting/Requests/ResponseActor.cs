using System.IO.Pipelines;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Streams the response to one request. The requester pulls it one part at a time.</summary>
internal sealed class ResponseActor : ReceiveActor
{
    /// <summary>Well below the largest frame (<see cref="TransportLimits.MaxFrameBytes"/>).</summary>
    public const int PartBytes = 256 * 1024;

    private static readonly TimeSpan PullTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long to buffer before sending an incomplete part. More data may be a long time coming, as in a watch.</summary>
    private static readonly TimeSpan FlushDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>The shorter flush delay for subscriptions, whose clients are waiting for each change.</summary>
    private static readonly TimeSpan SubscriptionFlushDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>After this idle time, an empty part is sent as a keep-alive.</summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(5);

    private readonly IRemoteRequestHandler _handler;
    private readonly long _id;
    private readonly TimeSpan _flushDelay;
    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: PartBytes, resumeWriterThreshold: PartBytes / 2));
    private readonly CancellationTokenSource _stopping = new();
    private int _status = 500;

    public ResponseActor(IRemoteRequestHandler handler, long id, bool isSubscription)
    {
        (_handler, _id, _flushDelay) = (handler, id, isSubscription ? SubscriptionFlushDelay : FlushDelay);
        Receive<RemoteMessage.Request>(request =>
        {
            _ = WriteAsync(request.Text);
            SendNextPart(Sender);
        });
        Receive<RemoteMessage.Pull>(_ => SendNextPart(Sender));
        Receive<RemoteMessage.Cancel>(_ => Context.Stop(Self));
        Receive<PartReady>(ready =>
        {
            ready.ReplyTo.Tell(ready.Part);
            if (ready.Part.IsLast)
                Context.Stop(Self);
            // The requester may disappear without cancelling.
            Context.SetReceiveTimeout(PullTimeout);
        });
        Receive<ReceiveTimeout>(_ => Context.Stop(Self));
    }

    protected override void PostStop()
    {
        _stopping.Cancel();
        _pipe.Reader.CancelPendingRead();
    }

    private void SendNextPart(IActorRef replyTo)
    {
        Context.SetReceiveTimeout(null);
        ReadAsync(replyTo).PipeTo(Self);
    }

    private async Task<PartReady> ReadAsync(IActorRef replyTo)
    {
        var read = await ReadWithTimeoutAsync(_flushDelay, () => _pipe.Reader.ReadAtLeastAsync(PartBytes));
        if (read.Buffer.IsEmpty && !read.IsCompleted && !_stopping.IsCancellationRequested)
        {
            _pipe.Reader.AdvanceTo(read.Buffer.End);
            read = await ReadWithTimeoutAsync(KeepAliveInterval, () => _pipe.Reader.ReadAsync());
        }
        var part = read.Buffer.Length > PartBytes ? read.Buffer.Slice(0, PartBytes) : read.Buffer;
        var isLast = _stopping.IsCancellationRequested || (read.IsCompleted && part.Length == read.Buffer.Length);
        var data = new byte[part.Length];
        var offset = 0;
        foreach (var segment in part)
        {
            segment.CopyTo(data.AsMemory(offset));
            offset += segment.Length;
        }
        _pipe.Reader.AdvanceTo(part.End);
        return new PartReady(replyTo, new RemoteMessage.Part(_id, Volatile.Read(ref _status), isLast, data));
    }

    private async Task<ReadResult> ReadWithTimeoutAsync(TimeSpan timeout, Func<ValueTask<ReadResult>> read)
    {
        await using var timer = TimeProvider.System.CreateTimer(_ => _pipe.Reader.CancelPendingRead(), null, timeout, Timeout.InfiniteTimeSpan);
        return await read();
    }

    private async Task WriteAsync(string request)
    {
        try
        {
            await using var response = _pipe.Writer.AsStream(leaveOpen: true);
            await Task.Run(() => _handler.HandleAsync(request, status => Volatile.Write(ref _status, status), response, _stopping.Token));
        }
        catch (Exception)
        {
            // The handler has already reported the error. Only mark the response as incomplete.
            Volatile.Write(ref _status, RequestsActor.AbortedStatus);
        }
        finally
        {
            await _pipe.Writer.CompleteAsync();
        }
    }

    private sealed record PartReady(IActorRef ReplyTo, RemoteMessage.Part Part);
}
