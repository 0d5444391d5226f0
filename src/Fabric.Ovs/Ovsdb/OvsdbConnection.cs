using System.Text.Json;
using System.Threading.Channels;

namespace Fabric.Ovs.Ovsdb;

/// <summary>The event loop of an <see cref="OvsdbClient"/>. It keeps a session open, and matches replies to requests.</summary>
internal sealed class OvsdbConnection(OvsdbEndpoint endpoint, string database, TimeProvider time, OvsdbClientOptions options) : IAsyncDisposable
{
    /// <summary>Further requests are rejected, because this many pending ones mean that the server has stopped responding.</summary>
    private const int MaxPending = 4096;

    private readonly CancellationTokenSource _disposing = new();

    // Bounded for backpressure: if the loop falls behind, callers and the socket reader wait.
    private readonly Channel<OvsdbInput> _inbox = Channel.CreateBounded<OvsdbInput>(new BoundedChannelOptions(1024) { SingleReader = true });

    private Task _loop = Task.CompletedTask;
    private long _lastId;
    private volatile OvsdbSchema? _schema;
    private volatile bool _connected;
    private volatile TaskCompletionSource<Reply<OvsdbSchema>> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Only the loop touches the following fields.
    private readonly Dictionary<long, PendingCall> _pending = [];
    private OvsdbSession? _session;
    private Task _pumps = Task.CompletedTask;
    private TimeSpan _backoff = options.InitialBackoff;
    private Task _reconnecting = Task.CompletedTask;
    private bool _hasReceived;
    private bool _probing;

    private OvsdbMonitors Monitors => field ??= new(database, SendRequest, () => _backoff = options.InitialBackoff);

    /// <summary>Completes when requests can be sent, or with the reason why they never can.</summary>
    public Task<Reply<OvsdbSchema>> Ready => _ready.Task;

    public long NextId() => Interlocked.Increment(ref _lastId);

    public async Task StartAsync(CancellationToken cancellation)
    {
        var session = await OvsdbSession.OpenAsync(endpoint, options.ConnectTimeout, time, cancellation).ConfigureAwait(false);
        _loop = Task.Run(() => RunAsync(session), CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync().ConfigureAwait(false);
        _inbox.Writer.TryComplete();
        await _loop.ConfigureAwait(false);
    }

    public void TryPost(OvsdbInput input) => _inbox.Writer.TryWrite(input);

    public async Task PostAsync(OvsdbInput input, string operation, CancellationToken cancellation)
    {
        if (!await TryPostAsync(input, cancellation).ConfigureAwait(false))
            throw new OvsdbException(OvsdbErrorCode.NotConnected, operation, "the client was disposed");
    }

    /// <summary>False when the client has been disposed.</summary>
    public async Task<bool> TryPostAsync(OvsdbInput input, CancellationToken cancellation = default)
    {
        while (await _inbox.Writer.WaitToWriteAsync(cancellation).ConfigureAwait(false))
        {
            if (_inbox.Writer.TryWrite(input))
                return true;
        }

        return false;
    }

    private async Task RunAsync(OvsdbSession first)
    {
        using var probe = time.CreateTimer(
            _ => _inbox.Writer.TryWrite(new OvsdbInput.Tick()), null, options.ProbeInterval, options.ProbeInterval);
        try
        {
            Attach(first);
            await foreach (var input in _inbox.Reader.ReadAllAsync(_disposing.Token).ConfigureAwait(false))
                Handle(input);
        }
        catch (OperationCanceledException) when (_disposing.IsCancellationRequested)
        {
            // DisposeAsync ends the loop this way.
        }
        finally
        {
            _inbox.Writer.TryComplete();
            Close();
            while (_inbox.Reader.TryRead(out var unhandled))
                Reject(unhandled);
            await _pumps.ConfigureAwait(false);
            await _reconnecting.ConfigureAwait(false);
        }
    }

    private void Handle(OvsdbInput input)
    {
        switch (input)
        {
            case OvsdbInput.Request or OvsdbInput.StartMonitor when !_connected:
                Reject(input);
                break;
            case OvsdbInput.Request request:
                Send(request.Id, request.Method, request.Message, reply => request.Done.TrySetResult(reply));
                break;
            case OvsdbInput.Abandon abandon:
                Abandon(abandon.Id);
                break;
            case OvsdbInput.Received received when received.Session == _session:
                Receive(received.Message);
                break;
            case OvsdbInput.Lost lost when lost.Session == _session:
                OnConnectionLost(lost.Cause);
                break;
            case OvsdbInput.Connected connected:
                Attach(connected.Session);
                break;
            case OvsdbInput.StartMonitor start:
                Monitors.Start(start.Monitor, _schema!);
                break;
            case OvsdbInput.StopMonitor stop:
                Monitors.Stop(stop.Monitor, _connected);
                break;
            case OvsdbInput.Tick:
                Probe();
                break;
        }
    }

    /// <summary>Initializes a new connection: reads the schema, resumes the monitors, and then accepts requests.</summary>
    private void Attach(OvsdbSession session)
    {
        _session = session;
        (_hasReceived, _probing) = (true, false);
        _pumps = PumpAsync(session);
        SendRequest("get_schema", writer => writer.WriteStringValue(database), reply =>
        {
            if (reply.Failure is { } failure)
            {
                // If the connection was lost meanwhile, the client reconnects. A refusal goes to the caller that waits for the connection.
                if (failure.Code is not OvsdbErrorCode.ConnectionLost)
                    _ready.TrySetResult(new(null, failure));
                session.Dispose();
                return;
            }

            _schema = OvsdbSchema.Read(reply.Result);
            _connected = true;
            Monitors.Resume(_schema);
            if (_ready.Task.IsCompleted)
                _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _ready.TrySetResult(new(_schema, null));
        });
    }

    private Task PumpAsync(OvsdbSession session) => Task.Run(async () =>
    {
        var cause = await session.RunAsync(
            message => _inbox.Writer.WriteAsync(new OvsdbInput.Received(session, message)), options.MaxFrameBytes)
            .ConfigureAwait(false);
        await TryPostAsync(new OvsdbInput.Lost(session, cause)).ConfigureAwait(false);
    });

    private void OnConnectionLost(Exception cause)
    {
        _session = null;
        _connected = false;
        if (_ready.Task.IsCompleted)
            _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
        FailPending(OvsdbErrorCode.ConnectionLost, cause.Message);
        Monitors.OnConnectionLost(cause.Message);
        _reconnecting = ReconnectAsync(_backoff);
        _backoff = NextBackoff(_backoff);
    }

    /// <summary>Tries until it succeeds or the client is disposed; it shares no state with the loop.</summary>
    private async Task ReconnectAsync(TimeSpan backoff)
    {
        try
        {
            while (true)
            {
                await Task.Delay(backoff, time, _disposing.Token).ConfigureAwait(false);
                try
                {
                    var session = await OvsdbSession.OpenAsync(endpoint, options.ConnectTimeout, time, _disposing.Token).ConfigureAwait(false);
                    if (!await TryPostAsync(new OvsdbInput.Connected(session)).ConfigureAwait(false))
                        session.Abort();
                    return;
                }
                catch (OvsdbException exception) when (exception.Code is OvsdbErrorCode.NotConnected)
                {
                    backoff = NextBackoff(backoff);
                }
            }
        }
        catch (OperationCanceledException) when (_disposing.IsCancellationRequested)
        {
            // The client is disposed; there is nothing to connect for.
        }
    }

    private TimeSpan NextBackoff(TimeSpan backoff) => backoff * 2 < options.MaxBackoff ? backoff * 2 : options.MaxBackoff;

    private void SendRequest(string method, Action<Utf8JsonWriter> write, Action<Reply<JsonElement>> onReply)
    {
        var id = NextId();
        Send(id, method, OvsdbRpc.Encode(method, id, write), onReply);
    }

    private void Send(long id, string method, ReadOnlyMemory<byte> message, Action<Reply<JsonElement>> onReply)
    {
        if (_pending.Count >= MaxPending)
        {
            onReply(new(default, new OvsdbException(
                OvsdbErrorCode.ResourcesExhausted, method, "too many requests are pending")));
            return;
        }

        _pending.Add(id, new PendingCall(method, onReply));
        _session!.Send(message);
    }

    /// <summary>Forgets a request and asks the server to cancel it (RFC 7047, section 4.1.4).</summary>
    private void Abandon(long id)
    {
        if (_pending.Remove(id))
            _session?.Send(OvsdbRpc.Encode("cancel", null, writer => writer.WriteNumberValue(id)));
    }

    private void Receive(JsonElement message)
    {
        _hasReceived = true;
        try
        {
            if (message.TryGetProperty("method", out var method) && method.ValueKind is JsonValueKind.String)
                HandleNotification(method.GetString()!, message);
            else
                HandleReply(message);
        }
        catch (Exception exception) when (exception is FormatException or InvalidOperationException
            or KeyNotFoundException or IndexOutOfRangeException or JsonException)
        {
            // The rest of the stream can't be trusted, so reconnect.
            var session = _session!;
            OnConnectionLost(new FormatException($"The server sent {message}: {exception.Message}", exception));
            session.Dispose();
        }
    }

    private void HandleNotification(string method, JsonElement message)
    {
        var parameters = message.GetProperty("params");
        switch (method)
        {
            case "echo":
                _session!.Send(OvsdbRpc.EncodeEchoReply(message, parameters));
                break;
            case "update" or "update2" or "update3":
                Monitors.Update(method, parameters);
                break;
            case "monitor_canceled":
                // ovsdb-server(7): the database was replaced. A new connection reads the new schema.
                _session!.Dispose();
                break;
        }
    }

    private void HandleReply(JsonElement message)
    {
        var id = message.GetProperty("id");
        if (id.ValueKind is not JsonValueKind.Number || !_pending.Remove(id.GetInt64(), out var pending))
            return;
        var failed = message.TryGetProperty("error", out var error) && error.ValueKind is not JsonValueKind.Null;
        pending.Done(failed
            ? new(default, OvsdbRpc.ReadError(error, pending.Method))
            : new(message.GetProperty("result"), null));
    }

    private void Probe()
    {
        if (_session is null || _hasReceived)
        {
            (_hasReceived, _probing) = (false, false);
            return;
        }

        if (_probing)
        {
            _session.Dispose();
            return;
        }

        _probing = true;
        SendRequest("echo", _ => { }, _ => { });
    }

    private void FailPending(OvsdbErrorCode code, string reason)
    {
        var all = _pending.Values.ToArray();
        _pending.Clear();
        foreach (var pending in all)
            pending.Done(new(default, new OvsdbException(code, pending.Method, reason)));
    }

    private void Close()
    {
        _session?.Dispose();
        _connected = false;
        var disposed = new OvsdbException(OvsdbErrorCode.Disposed, database, "the client was disposed");
        if (_ready.Task.IsCompleted)
            _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ready.TrySetResult(new(null, disposed));
        _session = null;
        FailPending(OvsdbErrorCode.Disposed, "the client was disposed");
        Monitors.Close(disposed);
    }

    private static void Reject(OvsdbInput unhandled)
    {
        switch (unhandled)
        {
            case OvsdbInput.Request request:
                request.Done.TrySetResult(new(default, NotConnected(request.Method)));
                break;
            case OvsdbInput.StartMonitor start:
                start.Monitor.Started.TrySetResult(new(null, NotConnected("monitor")));
                break;
            case OvsdbInput.Connected connected:
                connected.Session.Abort();
                break;
        }
    }

    private static OvsdbException NotConnected(string method) =>
        new(OvsdbErrorCode.NotConnected, method, "there is no connection to the server");

    private sealed record PendingCall(string Method, Action<Reply<JsonElement>> Done);
}
