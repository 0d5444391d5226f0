using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>The transport under an <see cref="OpenFlowConnection"/>: version negotiation, framing, matching replies to requests, and keepalive.</summary>
/// <param name="onUnsolicited">Receives the messages that belong to no request, on the receive loop.</param>
internal sealed class OpenFlowChannel(
    string address, TimeProvider time, OpenFlowConnectionOptions options, Action<MessageType, ReadOnlySpan<byte>> onUnsolicited) : IAsyncDisposable
{
    // A message has a 16-bit length, so one always fits.
    private const int ReceiveBufferLength = 256 * 1024;

    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly SemaphoreSlim _sendLock = new(1, 1);
    private readonly TaskCompletionSource<OpenFlowException> _disconnected =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource _hello = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Guards the two fields below.
    private readonly Lock _gate = new();
    private readonly List<PendingRequest> _pending = [];
    private OpenFlowException? _closeReason;

    private uint _nextXid;
    private Task _receiving = Task.CompletedTask;
    private ITimer? _keepalive;
    private PolledSocket? _polled;

    // Written by the receive loop, read by the keepalive timer.
    private long _lastReceived = time.GetTimestamp();

    // Belongs to the keepalive timer.
    private long _echoSent = long.MinValue;

    public Task<OpenFlowException> Disconnected => _disconnected.Task;

    public async Task ConnectAsync(CancellationToken cancellationToken)
    {
        if (options.PollInterval is { } interval)
            (_polled, _socket.Blocking) = (new PolledSocket(_socket, interval, AwaitsReply, time), false);
        await UnixSocket.ConnectAsync(_socket, address["unix:".Length..], cancellationToken).ConfigureAwait(false);
        // On the thread pool, so that the loop never runs on the caller's synchronization context.
        _receiving = Task.Run(ReceiveLoopAsync, CancellationToken.None);
        _keepalive = time.CreateTimer(_ => KeepAlive(), null, options.EchoInterval, options.EchoInterval);
        var hello = new WireWriter(64);
        MessageWriter.Hello(hello, ReserveXids(1));
        await SendAsync(hello, cancellationToken).ConfigureAwait(false);
        await WaitAsync(_hello.Task, "negotiate", null, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        Close(new OpenFlowException(OpenFlowFailure.Disconnected, address, "closed by this side"));
        await _receiving.ConfigureAwait(false);
    }

    public Task RequestAsync(
        string operation, Action<WireWriter, uint> write, SimpleRequest.ReplyHandler read, CancellationToken cancellationToken)
    {
        var xid = ReserveXids(1);
        var message = new WireWriter(256);
        write(message, xid);
        var request = new SimpleRequest(xid, 1, operation, null, read);
        return SendAndWaitAsync([message], request, operation, cancellationToken);
    }

    public async Task SendAndWaitAsync(
        IEnumerable<WireWriter> messages, SimpleRequest request, string operation, CancellationToken cancellationToken)
    {
        Register(request);
        var sending = SendAllAsync(messages, cancellationToken);
        await WaitAsync(Task.WhenAll(sending, request.Done), operation, request, cancellationToken)
            .ConfigureAwait(false);
    }

    private async Task SendAllAsync(IEnumerable<WireWriter> messages, CancellationToken cancellationToken)
    {
        foreach (var message in messages) await SendAsync(message, cancellationToken).ConfigureAwait(false);
    }

    public uint ReserveXids(int count) => Interlocked.Add(ref _nextXid, (uint)count) - (uint)count + 1;

    /// <summary>Registers a request before any part of it is sent, so that an early reply can be matched to it.</summary>
    private void Register(PendingRequest request)
    {
        lock (_gate)
        {
            if (_closeReason is not null) throw CopyException(_closeReason);
            _pending.Add(request);
        }
    }

    private void Unregister(PendingRequest request)
    {
        lock (_gate) _pending.Remove(request);
    }

    /// <summary>
    /// Sends what was written and returns its buffer to the pool. A message is never left half sent: cancellation works only until the writing
    /// begins, and a caller that gives up later does not stop it.
    /// </summary>
    private async Task SendAsync(WireWriter message, CancellationToken cancellationToken)
    {
        using var owned = message;
        await _sendLock.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var rest = message.Written;
            while (rest.Length > 0)
            {
                var sent = await (_polled?.SendAsync(rest) ?? _socket.SendAsync(rest, SocketFlags.None, CancellationToken.None))
                    .ConfigureAwait(false);
                rest = rest[sent..];
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Close(new OpenFlowException(OpenFlowFailure.Disconnected, address, e.Message, e));
            throw CopyException(_closeReason!);
        }
        finally
        {
            _sendLock.Release();
        }
    }

    /// <summary>Waits for the reply until the deadline. An abandoned request is unregistered.</summary>
    private async Task WaitAsync(
        Task reply, string operation, PendingRequest? request, CancellationToken cancellationToken)
    {
        try
        {
            await reply.WaitAsync(options.RequestTimeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            throw new OpenFlowException(
                OpenFlowFailure.Timeout, operation, $"no answer within {options.RequestTimeout}", e);
        }
        finally
        {
            if (!reply.IsCompleted)
            {
                if (request is not null) Unregister(request);
                ObserveException(reply);
            }
        }
    }

    /// <summary>Closes the connection. If called repeatedly, the first reason is kept.</summary>
    private void Close(OpenFlowException reason)
    {
        PendingRequest[] pending;
        lock (_gate)
        {
            if (_closeReason is not null) return;
            _closeReason = reason;
            pending = [.. _pending];
            _pending.Clear();
        }

        _keepalive?.Dispose();
        _socket.Dispose();
        _polled?.Wake();
        foreach (var request in pending) request.Fail(CopyException(reason));
        _hello.TrySetException(CopyException(reason));
        _disconnected.TrySetResult(reason);
    }

    private static OpenFlowException CopyException(OpenFlowException reason) =>
        new(reason.Failure, reason.Operation, reason.Message[$"{reason.Operation}: ".Length..], reason);

    private async Task ReceiveLoopAsync()
    {
        var buffer = ArrayPool<byte>.Shared.Rent(ReceiveBufferLength);
        try
        {
            var filled = 0;
            while (true)
            {
                var freeSpace = buffer.AsMemory(filled);
                var count = await (_polled?.ReceiveAsync(freeSpace) ?? _socket.ReceiveAsync(freeSpace, SocketFlags.None, CancellationToken.None))
                    .ConfigureAwait(false);
                if (count == 0)
                {
                    Close(new OpenFlowException(OpenFlowFailure.Disconnected, address, "closed by the switch"));
                    return;
                }

                Volatile.Write(ref _lastReceived, time.GetTimestamp());
                filled += count;
                var used = Dispatch(buffer.AsSpan(0, filled));
                if (used > 0) buffer.AsSpan(used, filled - used).CopyTo(buffer);
                filled -= used;
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Close(new OpenFlowException(OpenFlowFailure.Disconnected, address, e.Message, e));
        }
        catch (OpenFlowException e)
        {
            Close(e);
        }
        catch (Exception e)
        {
            // Usually WireReader ran past the end of a message with contradictory lengths. Whatever the cause, pending requests must learn that no
            // answer will come.
            Close(new OpenFlowException(OpenFlowFailure.Protocol, address, "a message could not be read", e));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Handles every complete message; returns the bytes used up.</summary>
    private int Dispatch(ReadOnlySpan<byte> bytes)
    {
        var used = 0;
        while (bytes.Length - used >= WireConstants.HeaderLength)
        {
            var header = bytes[used..];
            var length = BinaryPrimitives.ReadUInt16BigEndian(header[2..]);
            if (length < WireConstants.HeaderLength)
                throw OpenFlowException.Malformed($"message of length {length}");
            if (header.Length < length) break;
            var type = (MessageType)header[1];
            if (header[0] != WireConstants.Version && type is not (MessageType.Hello or MessageType.Error))
                throw OpenFlowException.Malformed($"message of OpenFlow version {header[0]}");
            var xid = BinaryPrimitives.ReadUInt32BigEndian(header[4..]);
            Handle(header[0], type, xid, header[WireConstants.HeaderLength..length]);
            used += length;
        }

        return used;
    }

    private void Handle(byte version, MessageType type, uint xid, ReadOnlySpan<byte> body)
    {
        switch (type)
        {
            case MessageType.Hello:
                HandleHello(version, body);
                break;
            case MessageType.EchoRequest:
                var reply = new WireWriter(WireConstants.HeaderLength + body.Length);
                MessageWriter.EchoReply(reply, xid, body);
                SendInBackground(reply);
                break;
            case MessageType.Error:
                HandleError(xid, body);
                break;
            default:
                // Messages that no request caused (packet-in, flow removed, port status) match no pending request.
                if (FindRequest(xid) is not { } request) onUnsolicited(type, body);
                else if (request.OnMessage(type, xid, body)) Unregister(request);
                break;
        }
    }

    private void HandleHello(byte version, ReadOnlySpan<byte> body)
    {
        var offered = version >= 31 ? uint.MaxValue : (2u << version) - 1;
        while (body.Length >= 4)
        {
            var r = new WireReader(body);
            var type = r.U16();
            var length = r.U16();
            if (length < 4 || length > body.Length) break;
            if (type == 1 && length >= 8) offered = r.U32();
            body = body[Math.Min(body.Length, (length + 7) & ~7)..];
        }

        if ((offered & (1u << WireConstants.Version)) == 0)
        {
            throw new OpenFlowException(
                OpenFlowFailure.Protocol, address, $"the switch has no OpenFlow 1.5 (versions 0x{offered:x})");
        }

        _hello.TrySetResult();
    }

    private void HandleError(uint xid, ReadOnlySpan<byte> body)
    {
        var r = new WireReader(body);
        var type = r.U16();
        var code = r.U16();
        if (type == 0)
        {
            throw new OpenFlowException(OpenFlowFailure.Protocol, address, ErrorNames.Find(type, code));
        }

        if (FindRequest(xid) is { } request && request.OnError(xid, type, code)) Unregister(request);
    }

    private bool AwaitsReply()
    {
        lock (_gate) return _pending.Count > 0 || !_hello.Task.IsCompleted;
    }

    private PendingRequest? FindRequest(uint xid)
    {
        lock (_gate)
        {
            foreach (var request in _pending)
            {
                if (request.Owns(xid)) return request;
            }
        }

        return null;
    }

    private void KeepAlive()
    {
        var received = Volatile.Read(ref _lastReceived);
        var silence = time.GetElapsedTime(received);
        if (silence < options.EchoInterval / 2) return;

        // Disconnect only after an unanswered echo, not after mere silence: when this process itself was stopped for a while, the
        // timer runs before the receive loop has read what arrived meanwhile.
        if (_echoSent <= received)
        {
            _echoSent = time.GetTimestamp();
            var echo = new WireWriter(WireConstants.HeaderLength);
            MessageWriter.HeaderOnly(echo, MessageType.EchoRequest, ReserveXids(1));
            SendInBackground(echo);
        }
        else if (time.GetElapsedTime(_echoSent) >= options.EchoInterval / 2)
        {
            Close(new OpenFlowException(OpenFlowFailure.Disconnected, address, $"the switch has sent nothing for {silence.TotalSeconds:0} s"));
        }
    }

    /// <summary>Sends without waiting; a failure ends the connection, and with it all pending requests.</summary>
    public void SendInBackground(WireWriter message) => ObserveException(SendAsync(message, CancellationToken.None));

    /// <summary>Observes the exception of a task that is not awaited; the failure has been reported elsewhere.</summary>
    private static void ObserveException(Task task) => _ = task.ContinueWith(
        static done => done.Exception, CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously | TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
}
