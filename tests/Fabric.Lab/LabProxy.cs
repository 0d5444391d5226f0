using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Lab;

/// <summary>
/// A relay on loopback before a gRPC server without TLS: counts what passes, and fails on demand in the ways of a network.
/// </summary>
public sealed class LabProxy : IAsyncDisposable
{
    private readonly ConcurrentDictionary<ConnectionContext, bool> _connections = new();
    private readonly ConcurrentDictionary<Call, bool> _calls = new();
    private readonly ConcurrentDictionary<string, int> _requests = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Task> _held = new(StringComparer.Ordinal);
    private readonly HttpMessageInvoker _server;
    private readonly WebApplication _application;
    private readonly string _target;
    private string? _dropReplyTo;
    private string? _deafTo;
    private long _bytesUp;
    private long _bytesDown;
    private volatile bool _isDown;
    private volatile Refusal? _refusal;

    private LabProxy(string target)
    {
        _target = target;
        _server = new HttpMessageInvoker(new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false });
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(IPAddress.Loopback, 0, listen =>
            {
                listen.Protocols = HttpProtocols.Http2;
                listen.Use(next => connection => AdmitAsync(connection, next));
            });
        });
        _application = builder.Build();
        _application.Run(RelayAsync);
    }

    /// <summary>Where it listens.</summary>
    public string Endpoint { get; private set; } = "";

    /// <summary>On the connections to the server, protocol included.</summary>
    public long BytesUp => Interlocked.Read(ref _bytesUp);

    public long BytesDown => Interlocked.Read(ref _bytesDown);

    public int Connections => _connections.Count;

    public int Requests => _requests.Values.Sum();

    /// <summary>True once the reply has been dropped.</summary>
    public bool HasDropped => Volatile.Read(ref _dropReplyTo) is null;

    /// <param name="target">HOST:PORT of the server.</param>
    public static async Task<LabProxy> StartAsync(string target)
    {
        var proxy = new LabProxy(target);
        await proxy._application.StartAsync();
        var addresses = proxy._application.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses;
        proxy.Endpoint = new Uri(addresses.Single()).Authority;
        return proxy;
    }

    /// <summary>How many calls of a method are under way that the server has begun to answer.</summary>
    public int OpenCallsTo(string method) => _calls.Keys.Count(c => c.Method == method && c.IsAnswered);

    /// <summary>How often a method has been called up to now.</summary>
    public int RequestsTo(string method) => _requests.GetValueOrDefault(method);

    /// <summary>The next call of that method reaches the server, and breaks off when the server begins to answer.</summary>
    public void DropReplyTo(string method) => Volatile.Write(ref _dropReplyTo, method);

    /// <summary>From now on nothing that the server says to calls of that method arrives; null ends it for what comes later.</summary>
    public void SetDeafTo(string? method) => Volatile.Write(ref _deafTo, method);

    /// <summary>Refuses calls of that method from now on, for what a real server says too rarely: the server does not hear of them.</summary>
    /// <param name="code">gRPC's status code (google/rpc/code.proto).</param>
    public void Refuse(string method, int code, string message) => _refusal = new Refusal(method, code, message);

    /// <summary>New calls of that method reach the server only when the task has completed.</summary>
    public void Hold(string method, Task until) => _held[method] = until;

    /// <summary>Breaks off the calls of that method.</summary>
    public void Cut(string method)
    {
        foreach (var call in _calls.Keys.Where(c => c.Method == method))
            call.Context.Abort();
    }

    /// <summary>While down, connections are cut and new ones closed at once.</summary>
    public void SetDown(bool isDown)
    {
        _isDown = isDown;
        foreach (var connection in isDown ? _connections.Keys : [])
            connection.Abort();
    }

    public async ValueTask DisposeAsync()
    {
        SetDown(true);
        await _application.DisposeAsync();
        _server.Dispose();
    }

    private async Task AdmitAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        _connections[connection] = true;
        try
        {
            if (_isDown)
                connection.Abort();
            else
                await next(connection);
        }
        finally
        {
            _connections.TryRemove(connection, out _);
        }
    }

    private async Task RelayAsync(HttpContext context)
    {
        var call = new Call(context);
        var held = _held.GetValueOrDefault(call.Method, Task.CompletedTask);
        _requests.AddOrUpdate(call.Method, 1, (_, n) => n + 1);
        if (_refusal is { } refusal && refusal.Method == call.Method)
        {
            context.Response.ContentType = "application/grpc";
            context.Response.Headers["grpc-status"] = refusal.Code.ToString(CultureInfo.InvariantCulture);
            context.Response.Headers["grpc-message"] = Uri.EscapeDataString(refusal.Message);
            return;
        }
        _calls[call] = true;
        try
        {
            await held.WaitAsync(context.RequestAborted);
            await RelayAsync(call, context.RequestAborted);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            // One end is gone, and the other is told so.
            context.Abort();
        }
        finally
        {
            _calls.TryRemove(call, out _);
        }
    }

    private async Task RelayAsync(Call call, CancellationToken cancellationToken)
    {
        var context = call.Context;
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{_target}{call.Method}")
        {
            Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = await BodyOfAsync(call, cancellationToken),
        };
        foreach (var (name, values) in context.Request.Headers.Where(h => !h.Key.StartsWith(':') && h.Key != "Host"))
        {
            if (!request.Headers.TryAddWithoutValidation(name, values.AsEnumerable()))
                request.Content.Headers.TryAddWithoutValidation(name, values.AsEnumerable());
        }
        using var response = await _server.SendAsync(request, cancellationToken);
        if (Volatile.Read(ref _dropReplyTo) == call.Method)
        {
            Volatile.Write(ref _dropReplyTo, null);
            context.Abort();
            return;
        }
        foreach (var (name, values) in response.Headers.Concat(response.Content.Headers))
            context.Response.Headers[name] = values.ToArray();
        call.IsAnswered = true;
        await context.Response.StartAsync(cancellationToken);
        await PassAsync(await response.Content.ReadAsStreamAsync(cancellationToken), context.Response.Body,
            () => Volatile.Read(ref _deafTo) != call.Method, cancellationToken);
        foreach (var (name, values) in response.TrailingHeaders)
            context.Response.AppendTrailer(name, values.ToArray());
    }

    /// <summary>Only a watch is passed on in pieces: a server answers a single message before its stream ends, and may then reset that.</summary>
    private static async Task<HttpContent> BodyOfAsync(Call call, CancellationToken cancellationToken)
    {
        if (call.Method.EndsWith("/Watch", StringComparison.Ordinal))
            return new Passed(call.Context.Request.Body);
        using var whole = new MemoryStream();
        await call.Context.Request.Body.CopyToAsync(whole, cancellationToken);
        return new ByteArrayContent(whole.ToArray());
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
        return new CountedStream(socket, this);
    }

    /// <summary>Each piece leaves as soon as it is there: a stream's two ends talk to each other.</summary>
    private static async Task PassAsync(Stream from, Stream to, Func<bool> isHeard, CancellationToken cancellationToken)
    {
        var buffer = new byte[65536];
        while (await from.ReadAsync(buffer, cancellationToken) is > 0 and var count)
        {
            if (!isHeard())
                continue;
            await to.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
            await to.FlushAsync(cancellationToken);
        }
    }

    private sealed record Refusal(string Method, int Code, string Message);

    private sealed class Call(HttpContext context)
    {
        public HttpContext Context => context;

        public string Method { get; } = context.Request.Path;

        public bool IsAnswered { get; set; }
    }

    private sealed class Passed(Stream body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            PassAsync(body, stream, () => true, cancellationToken);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }

    private sealed class CountedStream(Socket socket, LabProxy proxy) : NetworkStream(socket, ownsSocket: true)
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await base.ReadAsync(buffer, cancellationToken);
            Interlocked.Add(ref proxy._bytesDown, count);
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Interlocked.Add(ref proxy._bytesUp, buffer.Length);
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
