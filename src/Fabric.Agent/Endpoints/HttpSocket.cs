using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Fabric.Linux;
using Fabric.Linux.Unix;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Agent.Endpoints;

/// <summary>One HTTP/1.1 socket of the agent: Kestrel alone, without a host that would listen to signals or read configuration.</summary>
/// <remarks>Handlers run on the thread pool, never on the event loop. A slow or half-open client holds its own connection only.</remarks>
public sealed class HttpSocket : IAsyncDisposable
{
    /// <summary>Further connections are closed at once, so that clients can't use up the agent's memory.</summary>
    public const int MaxConnections = 64;

    private static readonly TimeSpan StopDeadline = TimeSpan.FromSeconds(2);

    private readonly KestrelServer _server;

    private HttpSocket(KestrelServer server) => _server = server;

    /// <summary>The address listened on, with the port that was chosen for port 0.</summary>
    public string Address => _server.Features.Get<IServerAddressesFeature>()!.Addresses.First();

    /// <summary>Listens on a unix socket that only the agent's own user can connect to (mode 0600 from its creation).</summary>
    /// <exception cref="HttpSocketException">Another process listens there, or the directory is missing or not writable.</exception>
    public static async Task<HttpSocket> ListenAsync(string path, RequestDelegate handler, CancellationToken cancellationToken)
    {
        Socket bound;
        try
        {
            bound = UnixListener.Listen(path);
        }
        catch (SystemCallException e)
        {
            throw new HttpSocketException($"listen on {path}", e.Message, isTransient: true, e);
        }
        try
        {
            var transport = new SocketTransportOptions { CreateBoundListenSocket = _ => bound };
            return await StartAsync(path, o => o.ListenUnixSocket(path, Http1), transport, handler, cancellationToken);
        }
        catch
        {
            bound.Dispose();
            throw;
        }
    }

    /// <summary>Listens on an address; port 0 lets the kernel choose.</summary>
    /// <exception cref="HttpSocketException">The address is in use or not local.</exception>
    public static Task<HttpSocket> ListenAsync(IPEndPoint address, RequestDelegate handler, CancellationToken cancellationToken) =>
        StartAsync(address.ToString(), o => o.Listen(address, Http1), new SocketTransportOptions(), handler, cancellationToken);

    /// <summary>The same with TLS.</summary>
    /// <param name="tls">Called for each connection. If it throws, the connection is closed.</param>
    public static Task<HttpSocket> ListenAsync(
        IPEndPoint address, Func<SslServerAuthenticationOptions> tls, RequestDelegate handler, CancellationToken cancellationToken) =>
        StartAsync(address.ToString(), o => o.Listen(address, listen =>
        {
            Http1(listen);
            listen.Use(next => connection => TlsPipe.ServeAsync(connection, tls(), next));
        }), new SocketTransportOptions(), handler, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        using var deadline = new CancellationTokenSource(StopDeadline);
        await _server.StopAsync(deadline.Token).ConfigureAwait(false);
        _server.Dispose();
    }

    private static void Http1(ListenOptions options) => options.Protocols = HttpProtocols.Http1;

    private static async Task<HttpSocket> StartAsync(string address, Action<KestrelServerOptions> listen,
        SocketTransportOptions transport, RequestDelegate handler, CancellationToken cancellationToken)
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        options.Limits.MaxConcurrentConnections = MaxConnections;
        options.Limits.MaxRequestBodySize = 0;
        options.Limits.MaxRequestHeadersTotalSize = 16 * 1024;
        options.Limits.RequestHeadersTimeout = TimeSpan.FromSeconds(10);
        options.Limits.KeepAliveTimeout = TimeSpan.FromSeconds(60);
        listen(options);
        var server = new KestrelServer(Microsoft.Extensions.Options.Options.Create(options),
            new SocketTransportFactory(Microsoft.Extensions.Options.Options.Create(transport), NullLoggerFactory.Instance), NullLoggerFactory.Instance);
        try
        {
            await server.StartAsync(new Application(handler), cancellationToken).ConfigureAwait(false);
            return new HttpSocket(server);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            server.Dispose();
            var isTaken = e.GetBaseException() is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse };
            throw new HttpSocketException($"listen on {address}", e.Message, isTaken, e);
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    private sealed class Application(RequestDelegate handler) : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

        public Task ProcessRequestAsync(HttpContext context) => handler(context);

        public void DisposeContext(HttpContext context, Exception? exception)
        {
        }
    }
}

/// <summary>Thrown when an HTTP socket of the agent can't be opened.</summary>
/// <param name="operation">The attempted operation, with the address.</param>
/// <param name="isTransient">Whether trying again may help: the address is in use by another process.</param>
public sealed class HttpSocketException(string operation, string message, bool isTransient, Exception inner)
    : Exception($"{operation}: {message}", inner)
{
    public string Operation { get; } = operation;

    public bool IsTransient { get; } = isTransient;
}

/// <summary>Receives the HTTP failures that an operator should see. Any thread; must not block or throw.</summary>
public interface IAdminObserver
{
    /// <summary>A request failed; the agent keeps running.</summary>
    void RequestFailed(string path, Exception failure);
}
