using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// A connection to a bridge of Open vSwitch in OpenFlow 1.5. All methods may be called from any thread and at the
/// same time; requests are sent in the order of the calls.
/// </summary>
/// <remarks>
/// One receive loop matches each reply to its request by xid. It keeps reading while requests are being written, so a switch
/// that answers before it has read everything never blocks. Nothing here resumes on the caller's synchronization
/// context.
/// </remarks>
public sealed partial class OpenFlowConnection : IAsyncDisposable
{
    private readonly OpenFlowChannel _channel;
    private uint _nextBundle;

    private OpenFlowConnection(string address, TimeProvider time, OpenFlowConnectionOptions options) =>
        _channel = new OpenFlowChannel(address, time, options, HandleUnsolicited);

    /// <summary>
    /// Completes with the reason when the connection ends, also by <see cref="DisposeAsync"/>. It never fails.
    /// </summary>
    public Task<OpenFlowException> Disconnected => _channel.Disconnected;

    /// <summary>Connects, negotiates OpenFlow 1.5, and waits for the switch's first reply.</summary>
    /// <param name="address">unix: and the absolute path of the bridge's .mgmt socket.</param>
    /// <param name="time">The clock for deadlines and keepalive.</param>
    /// <param name="options">Timeouts; null for the defaults.</param>
    /// <param name="cancellationToken">Stops connecting.</param>
    /// <exception cref="OpenFlowException">The switch is unreachable, does not respond, or lacks OpenFlow 1.5.</exception>
    public static async Task<OpenFlowConnection> ConnectAsync(
        string address, TimeProvider time, OpenFlowConnectionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(time);
        if (!address.StartsWith("unix:", StringComparison.Ordinal))
            throw new ArgumentException($"'{address}' does not start with unix:", nameof(address));
        var connection = new OpenFlowConnection(address, time, options ?? new OpenFlowConnectionOptions());
        try
        {
            await connection._channel.ConnectAsync(cancellationToken).ConfigureAwait(false);
            await connection._channel.RequestAsync("features", MessageWriter.FeaturesRequest, (_, _) => true, cancellationToken).ConfigureAwait(false);
            return connection;
        }
        catch (SocketException e)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw new OpenFlowException(OpenFlowFailure.Disconnected, $"connect to {address}", e.Message, e);
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Closes the connection; requests in flight fail as disconnected.</summary>
    public ValueTask DisposeAsync() => _channel.DisposeAsync();
}

/// <summary>The timing of an <see cref="OpenFlowConnection"/>.</summary>
public sealed record OpenFlowConnectionOptions
{
    /// <summary>The timeout for connecting, and for each request.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// After this long without a byte from the switch an echo request is sent; after twice as long the connection
    /// counts as lost.
    /// </summary>
    public TimeSpan EchoInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// If set, packet-ins are read in batches at this interval, which costs far less than waking up for each. Replies are still read promptly. Open
    /// vSwitch drops the packets that exceed its queue of a few hundred meanwhile.
    /// </summary>
    public TimeSpan? PollInterval { get; init; }
}
