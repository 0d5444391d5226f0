using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Archive.Agent;

/// <summary>The agent's connections to the history server. Thread-safe.</summary>
internal sealed class ServerConnection : IDisposable
{
    /// <summary>The file beside the certificates with which the agent proves its node. On Kubernetes, the kubelet renews it.</summary>
    private const string TokenFile = "token";

    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Connections are recycled, so that they spread over new replicas, and use renewed certificates.</summary>
    private static readonly TimeSpan s_connectionLifetime = TimeSpan.FromMinutes(10);

    private readonly ArchiveOptions _options;
    private readonly HistoryServiceWatcher? _service;
    private readonly ArchiveTls _tls;
    private readonly HttpClient _http;

    /// <param name="service">Null if the options have a URL.</param>
    public ServerConnection(ArchiveOptions options, HistoryServiceWatcher? service, TimeProvider time)
    {
        (_options, _service, _tls) = (options, service, new ArchiveTls(options.TlsFolder, time));
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = (_, token) => ConnectAsync(token), PooledConnectionLifetime = s_connectionLifetime, UseProxy = false, AllowAutoRedirect = false,
        };
        _http = new HttpClient(handler)
        {
            BaseAddress = new Uri($"https://{ArchiveTls.ServerName}"), Timeout = s_requestTimeout, MaxResponseContentBufferSize = Segment.MaxBytes,
        };
    }

    /// <summary>The agent's own node. A server that verifies nodes refuses reads without it.</summary>
    public NodeName? Node { get; init; }

    /// <param name="body">Null for a GET, otherwise it is a PUT.</param>
    /// <exception cref="ArchiveException">The server can't be reached, or refuses the request.</exception>
    public async Task<byte[]> SendAsync(string path, byte[]? body, CancellationToken cancellationToken)
    {
        try
        {
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Put, path);
            request.Content = body is null ? null : new ByteArrayContent(body);
            request.Headers.Authorization = await ReadTokenAsync(cancellationToken);
            if (Node is { } node)
                request.Headers.Add(ArchiveRoutes.ReaderHeader, node.Value);
            using var response = await _http.SendAsync(request, cancellationToken);
            var content = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            return response.IsSuccessStatusCode ? content
                : throw new ArchiveException(response.StatusCode, $"the history server answers: {ParseError(content) ?? response.ReasonPhrase}");
        }
        catch (Exception e) when (e is HttpRequestException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            throw new ArchiveException(
                HttpStatusCode.ServiceUnavailable, $"the history server at {_options} can't be reached: {_tls.DescribeFailure(e)}", e);
        }
    }

    public void Dispose() => _http.Dispose();

    private static string? ParseError(byte[] content)
    {
        try
        {
            return JsonSerializer.Deserialize(content, AdminJson.Default.AdminError)?.Error;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task<AuthenticationHeaderValue?> ReadTokenAsync(CancellationToken cancellationToken)
    {
        var path = Path.Combine(_options.TlsFolder, TokenFile);
        return File.Exists(path) ? new AuthenticationHeaderValue("Bearer", (await File.ReadAllTextAsync(path, cancellationToken)).Trim()) : null;
    }

    /// <summary>Does the TLS handshake here instead of in the HTTP handler, so that each connection reloads the certificates.</summary>
    private async ValueTask<Stream> ConnectAsync(CancellationToken cancellationToken)
    {
        var host = _options.Url?.IdnHost ?? _service?.ClusterIp ?? throw new IOException("that Service does not exist, or has no ClusterIP");
        var address = new DnsEndPoint(host, _options.Url?.Port ?? ArchiveRoutes.DefaultPort);
        return await _tls.ConnectAsync(address, ArchiveTls.ServerName, s_requestTimeout, cancellationToken);
    }
}
