using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;

namespace Fabric.Ovs.Ovsdb;

/// <summary>A client for one database of an OVSDB server (RFC 7047). It reconnects automatically, and resynchronizes its monitors.</summary>
/// <remarks>
/// Thread-safe and non-blocking. One loop on the thread pool owns the connection, the pending requests and the monitors. Callers resume in their own
/// synchronization context. Requests are answered in order. While disconnected, they fail immediately with <see cref="OvsdbErrorCode.NotConnected"/>;
/// no request is ever resent.
/// </remarks>
public sealed class OvsdbClient : IAsyncDisposable
{
    private readonly OvsdbConnection _connection;
    private readonly TimeProvider _time;
    private readonly OvsdbClientOptions _options;

    private OvsdbClient(OvsdbEndpoint endpoint, string database, TimeProvider time, OvsdbClientOptions options)
    {
        (Database, _time, _options) = (database, time, options);
        _connection = new OvsdbConnection(endpoint, database, time, options);
    }

    /// <summary>The name of the database, such as <c>Open_vSwitch</c>.</summary>
    public string Database { get; }

    /// <summary>
    /// Connects and reads the schema. Throws <see cref="FormatException"/> for a malformed endpoint, and
    /// <see cref="OvsdbException"/> when the server is not reachable (transient) or does not have the database (permanent).
    /// </summary>
    public static async Task<OvsdbClient> ConnectAsync(
        string endpoint,
        string database,
        TimeProvider time,
        OvsdbClientOptions? options = null,
        CancellationToken cancellation = default)
    {
        var client = new OvsdbClient(OvsdbEndpoint.Parse(endpoint), database, time, options ?? new());
        try
        {
            await client._connection.StartAsync(cancellation).ConfigureAwait(false);
            await client.WaitConnectedAsync(cancellation)
                .WaitAsync(client._options.ConnectTimeout, time, cancellation).ConfigureAwait(false);
            return client;
        }
        catch (Exception exception)
        {
            await client.DisposeAsync().ConfigureAwait(false);
            if (exception is not TimeoutException)
                throw;
            throw new OvsdbException(
                OvsdbErrorCode.RequestTimedOut, "get_schema", $"no answer from {endpoint}", inner: exception);
        }
    }

    /// <summary>
    /// Completes when requests can be sent, at once if they can already; throws <see cref="OvsdbException"/> when the
    /// server refuses the database, and after disposal.
    /// </summary>
    public async Task WaitConnectedAsync(CancellationToken cancellation)
    {
        var ready = await _connection.Ready.WaitAsync(cancellation).ConfigureAwait(false);
        ready.OrThrow();
    }

    /// <summary>
    /// Applies all operations or none, and returns one result for each. Throws <see cref="OvsdbException"/>; see
    /// <see cref="OvsdbException.IsOutcomeUnknown"/>. When cancelled after it was sent, the transaction may still be
    /// committed.
    /// </summary>
    public async Task<ImmutableArray<OvsdbResult>> TransactAsync(
        OvsdbTransaction transaction, CancellationToken cancellation = default)
    {
        var reply = await CallAsync(
            "transact",
            writer =>
            {
                writer.WriteStringValue(Database);
                foreach (var operation in transaction.Operations)
                    OvsdbJson.WriteOperation(writer, operation);
            },
            cancellation).ConfigureAwait(false);
        return OvsdbRpc.ReadResults(transaction, reply);
    }

    /// <summary>
    /// Watches tables; completes when the first snapshot has arrived. Throws <see cref="OvsdbException"/>, for example for
    /// a table that does not exist.
    /// </summary>
    public async Task<OvsdbMonitor> MonitorAsync(
        ImmutableArray<OvsdbMonitorTable> tables, CancellationToken cancellation = default)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"monitor{_connection.NextId()}");
        var monitor = new OvsdbMonitor(this, id, tables);
        await _connection.PostAsync(new OvsdbInput.StartMonitor(monitor), "monitor", cancellation).ConfigureAwait(false);
        try
        {
            var started = await monitor.Started.Task
                .WaitAsync(_options.RequestTimeout, _time, cancellation).ConfigureAwait(false);
            return started.OrThrow();
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            await monitor.DisposeAsync().ConfigureAwait(false);
            if (exception is not TimeoutException)
                throw;
            throw new OvsdbException(OvsdbErrorCode.RequestTimedOut, "monitor", "no answer", inner: exception);
        }
    }

    /// <summary>Checks that the server answers (RFC 7047, section 4.1.11).</summary>
    public async Task EchoAsync(CancellationToken cancellation = default) =>
        await CallAsync("echo", _ => { }, cancellation).ConfigureAwait(false);

    /// <summary>
    /// Calls any other RPC method, such as <c>list_dbs</c> or <c>lock</c>; <paramref name="writeParameters"/> writes the elements
    /// of <c>params</c>. Throws <see cref="OvsdbException"/>.
    /// </summary>
    public async Task<JsonElement> CallAsync(
        string method, Action<Utf8JsonWriter> writeParameters, CancellationToken cancellation = default)
    {
        var id = _connection.NextId();
        var done = new TaskCompletionSource<Reply<JsonElement>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var message = OvsdbRpc.Encode(method, id, writeParameters);
        await _connection.PostAsync(new OvsdbInput.Request(id, method, message, done), method, cancellation).ConfigureAwait(false);
        try
        {
            var reply = await done.Task
                .WaitAsync(_options.RequestTimeout, _time, cancellation).ConfigureAwait(false);
            return reply.OrThrow();
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            // If the inbox is full or closed, a late reply is ignored all the same.
            _connection.TryPost(new OvsdbInput.Abandon(id));
            if (exception is not TimeoutException)
                throw;
            throw new OvsdbException(
                OvsdbErrorCode.RequestTimedOut,
                method,
                $"no answer within {_options.RequestTimeout}",
                inner: exception);
        }
    }

    /// <summary>Closes the connection; requests under way fail with <see cref="OvsdbErrorCode.Disposed"/>.</summary>
    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    internal async Task StopMonitorAsync(OvsdbMonitor monitor) =>
        await _connection.TryPostAsync(new OvsdbInput.StopMonitor(monitor)).ConfigureAwait(false);
}
