using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>An Akka.Remote transport over <see cref="System.Net.Security.SslStream"/>. Bad input closes only the connection that it arrives on.</summary>
/// <remarks>Akka's built-in TLS transport terminates the whole actor system when an outbound handshake fails.</remarks>
public sealed class TlsTransport : Transport
{
    public const string Scheme = "ssl.tcp";

    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly TlsTransportSetup _setup;
    private readonly ConnectionQuota _handshakes;
    private readonly ConcurrentDictionary<TlsAssociation, bool> _associations = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<IAssociationEventListener> _listener = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Socket? _listenSocket;
    private Address _self = Address.AllSystems;
    private int _inboundCount;

    /// <summary>Called by Akka through reflection. The actor system must have a <see cref="TlsTransportSetup"/>.</summary>
    public TlsTransport(ActorSystem system, Config config)
    {
        _setup = system.Settings.Setup.Get<TlsTransportSetup>() is { HasValue: true } setup
            ? setup.Value
            : throw new InvalidOperationException($"the actor system was made without a {nameof(TlsTransportSetup)}");
        _handshakes = new ConnectionQuota(_setup.Limits.MaxHandshakes, _setup.Limits.MaxHandshakesPerAddress);
        (System, Config) = (system, config);
        SchemeIdentifier = Scheme;
        MaximumPayloadBytes = _setup.Limits.MaxFrameBytes;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        _listenSocket = new Socket(_setup.EndPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _listenSocket.Bind(_setup.EndPoint);
            _listenSocket.Listen(backlog: 512);
        }
        catch (SocketException e)
        {
            _listenSocket.Dispose();
            // Throwing synchronously would restart the calling actor, and the system's startup would hang waiting for its reply.
            return Task.FromException<(Address, TaskCompletionSource<IAssociationEventListener>)>(e);
        }
        _self = AddressOf((IPEndPoint)_listenSocket.LocalEndPoint!);
        _ = AcceptAsync(_listenSocket);
        return Task.FromResult((_self, _listener));
    }

    public override async Task<AssociationHandle> Associate(Address remote)
    {
        if (remote.Port is not { } port || !IPAddress.TryParse(remote.Host, out var host))
            throw new InvalidAssociationException($"{remote} does not contain a valid IP address and port");
        try
        {
            using var deadline = new CancellationTokenSource(_setup.Limits.HandshakeTimeout);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, _stop.Token);
            var plain = await _setup.Dial(new IPEndPoint(host, port), linked.Token);
            return Start(remote, await TlsHandshake.ConnectAsync(plain, host, _setup, _stop.Token), isInbound: false);
        }
        catch (RefusedException e)
        {
            _setup.Counters.RecordRefusal(e.Refusal);
            _setup.Log?.LogConnectFailed(remote.Host, $"{e.Message}: {e.InnerException?.Message}");
            throw new InvalidAssociationException($"{remote}: {e.Message}: {e.InnerException?.Message}", e);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            if (!_stop.IsCancellationRequested)
                _setup.Log?.LogConnectFailed(remote.Host, e is OperationCanceledException ? "the attempt timed out" : e.Message);
            throw new InvalidAssociationException($"{remote}: {e.Message}", e);
        }
    }

    public override async Task<bool> Shutdown()
    {
        await _stop.CancelAsync();
        _listenSocket?.Dispose();
        var associations = _associations.Keys;
        foreach (var association in associations)
            association.Close();
        await Task.WhenAll(associations.Select(a => a.Closed));
        return true;
    }

    private async Task AcceptAsync(Socket listenSocket)
    {
        var listener = await _listener.Task;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var socket = await listenSocket.AcceptAsync(_stop.Token);
                _ = Task.Run(() => HandleInboundAsync(socket, listener));
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException or ObjectDisposedException)
            {
                // Avoid a busy loop: if file descriptors are exhausted, the next accept fails immediately too.
                await NoThrow.Delay(AcceptRetryDelay, TimeProvider.System, _stop.Token);
            }
        }
    }

    private async Task HandleInboundAsync(Socket socket, IAssociationEventListener listener)
    {
        IPEndPoint from;
        try
        {
            from = (IPEndPoint)socket.RemoteEndPoint!;
            TlsTransportSetup.Configure(socket);
        }
        catch (SocketException)
        {
            // The peer has already disconnected.
            socket.Dispose();
            return;
        }
        if (!_handshakes.TryEnter(from.Address))
        {
            _setup.Counters.RecordRefusal(ConnectionRefusal.TooMany);
            socket.Dispose();
            return;
        }
        try
        {
            var stream = await TlsHandshake.AcceptAsync(new NetworkStream(socket, ownsSocket: true), _setup, _stop.Token);
            if (Volatile.Read(ref _inboundCount) >= _setup.Limits.MaxConnections)
            {
                await stream.DisposeAsync();
                throw new RefusedException(ConnectionRefusal.TooMany);
            }
            listener.Notify(new InboundAssociation(Start(AddressOf(from), stream, isInbound: true)));
        }
        catch (RefusedException e)
        {
            _setup.Counters.RecordRefusal(e.Refusal);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return;
        }
        finally
        {
            _handshakes.Leave(from.Address);
        }
    }

    private TlsAssociation Start(Address remote, Stream stream, bool isInbound)
    {
        var association = new TlsAssociation(_self, remote, stream, _setup);
        if (isInbound)
            Interlocked.Increment(ref _inboundCount);
        _setup.Counters.RecordOpened();
        _associations[association] = true;
        _ = RunAsync(association, isInbound);
        // Handles a race with Shutdown: either it finds the association in the dictionary, or this check sees the cancellation.
        if (_stop.IsCancellationRequested)
            association.Close();
        return association;
    }

    private async Task RunAsync(TlsAssociation association, bool isInbound)
    {
        try
        {
            var cause = await association.RunAsync();
            if (!_stop.IsCancellationRequested)
                _setup.Log?.LogClosed(association.RemoteAddress.Host, isInbound, cause);
        }
        finally
        {
            if (isInbound)
                Interlocked.Decrement(ref _inboundCount);
            _setup.Counters.RecordClosed();
            _associations.TryRemove(association, out _);
        }
    }

    public static Address AddressOf(string protocol, string system, IPEndPoint endPoint) => new(protocol, system,
        endPoint.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{endPoint.Address}]" : endPoint.Address.ToString(), endPoint.Port);

    private Address AddressOf(IPEndPoint endPoint) => AddressOf(SchemeIdentifier, System.Name, endPoint);
}
