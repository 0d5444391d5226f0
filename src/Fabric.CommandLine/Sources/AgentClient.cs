using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>A client for the agent's admin socket.</summary>
public sealed class AgentClient : IDisposable
{
    private const string PrefixSeparator = ":/";

    // Longer than the agent's own deadline for its event loop, so that the agent's explanation arrives.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private readonly string _socketPath, _prefix;
    private readonly NodeName? _node;
    private readonly HttpClient _http;

    /// <param name="socketPath">An agent's socket, or an address from <see cref="ProxiedAddress"/>.</param>
    /// <param name="node">Another node to query through this agent; null queries the agent itself.</param>
    public AgentClient(string socketPath, NodeName? node = null)
    {
        var parts = socketPath.Split(PrefixSeparator, 2);
        (_socketPath, _prefix, _node) = (parts[0], parts is [_, var prefix] ? $"/{prefix}" : "", node);
        _http = new HttpClient(new SocketsHttpHandler
        {
            ConnectCallback = ConnectAsync,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
        })
        {
            BaseAddress = new Uri("http://fabric"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>Whether the agent is behind a proxy, so that its files, such as the journal, can't be read on this machine.</summary>
    public bool IsRemote => _prefix.Length > 0;

    private bool IsThroughKubectl => IsRemote || AdminRelay.IsRelay(_socketPath);

    /// <summary>The address of an agent whose routes a proxy serves below a path.</summary>
    public static string ProxiedAddress(string proxySocket, string path) => proxySocket + PrefixSeparator + path.TrimStart('/');

    /// <summary>The path at which the agent proxies a request to another node.</summary>
    public static string ProxyPath(NodeName node, string path) => AdminPaths.Nodes + Uri.EscapeDataString(node.Value) + path["/v1".Length..];

    /// <summary>Gets one response, both as raw bytes and decoded.</summary>
    /// <exception cref="CommandException">The agent did not respond, or returned an error.</exception>
    public Task<(byte[] Body, T Answer)> GetAsync<T>(string path, JsonTypeInfo<T> json, CancellationToken cancellationToken) =>
        SendJsonAsync(HttpMethod.Get, path, json, cancellationToken);

    /// <summary>Requests a change, and returns the result.</summary>
    /// <exception cref="CommandException">The agent did not respond, or returned an error.</exception>
    /// <param name="timeout">The timeout; null for the default.</param>
    public Task<(byte[] Body, T Answer)> PostAsync<T>(
        string path, JsonTypeInfo<T> json, CancellationToken cancellationToken, TimeSpan? timeout = null, HttpContent? body = null) =>
        SendJsonAsync(HttpMethod.Post, path, json, cancellationToken, timeout, body);

    /// <summary>Deserializes one line of a response.</summary>
    /// <exception cref="CommandException">This version does not understand the line's format.</exception>
    public static T Deserialize<T>(string line, JsonTypeInfo<T> json)
    {
        try
        {
            return JsonSerializer.Deserialize(line, json) ?? throw new JsonException("null");
        }
        catch (JsonException e)
        {
            throw InvalidResponse(typeof(T).Name, e);
        }
    }

    /// <exception cref="CommandException">The agent did not respond, or returned an error.</exception>
    public Task<byte[]> GetBytesAsync(string path, CancellationToken cancellationToken) => ReadAsync(HttpMethod.Get, path, null, null, cancellationToken);

    private async Task<(byte[] Body, T Answer)> SendJsonAsync<T>(
        HttpMethod method, string path, JsonTypeInfo<T> json, CancellationToken cancellationToken, TimeSpan? timeout = null, HttpContent? content = null)
    {
        var body = await ReadAsync(method, path, timeout, content, cancellationToken);
        try
        {
            return (body, JsonSerializer.Deserialize(body, json) ?? throw InvalidResponse(path, null));
        }
        catch (JsonException e)
        {
            throw InvalidResponse(path, e);
        }
    }

    private async Task<byte[]> ReadAsync(HttpMethod method, string path, TimeSpan? timeout, HttpContent? content, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var limit = (timeout ?? DefaultTimeout) + AdminRelay.DelayOf(_socketPath);
        deadline.CancelAfter(limit);
        try
        {
            using var response = await SendAsync(method, path, deadline.Token, content);
            return await ReadBodyAsync(response, deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Unreachable,
                $"{(IsRemote ? "the server" : $"the agent at {_socketPath}")} did not answer within {limit.TotalSeconds:0} s");
        }
    }

    /// <summary>Writes a response to a new file.</summary>
    /// <exception cref="CommandException">The agent did not respond, returned an error, or sent a truncated response.</exception>
    public async Task DownloadAsync(string path, string file, CancellationToken cancellationToken)
    {
        using var response = await SendAsync(HttpMethod.Get, path, cancellationToken);
        await using var to = new FileStream(file, FileMode.CreateNew);
        try
        {
            await response.Content.CopyToAsync(to, cancellationToken);
        }
        catch (Exception e) when (IsTruncation(e))
        {
            throw TruncatedResponse(e);
        }
    }

    /// <summary>The lines of a streamed response.</summary>
    /// <param name="body">Null for a GET, otherwise it is a POST.</param>
    /// <exception cref="CommandException">The agent did not respond, returned an error, or sent a truncated response.</exception>
    public async IAsyncEnumerable<string> GetLinesAsync(
        string path, [EnumeratorCancellation] CancellationToken cancellationToken, HttpContent? body = null)
    {
        using var response = await SendAsync(body is null ? HttpMethod.Get : HttpMethod.Post, path, cancellationToken, body);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
        while (await ReadLineAsync(reader, cancellationToken) is { } line)
            yield return line;
    }

    /// <summary>Sends a POST that switches the connection to another protocol (RFC 9110, 7.8).</summary>
    /// <returns>The connection, for the caller to dispose.</returns>
    /// <exception cref="CommandException">The agent did not respond, or returned an error.</exception>
    public async Task<Stream> UpgradeAsync(string path, string protocol, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            var response = await SendAsync(HttpMethod.Post, path, deadline.Token, upgrade: protocol);
            return await response.Content.ReadAsStreamAsync(deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Unreachable, $"the agent did not answer within {timeout.TotalSeconds:0} s");
        }
    }

    public void Dispose() => _http.Dispose();

    private async Task<string?> ReadLineAsync(StreamReader reader, CancellationToken cancellationToken)
    {
        try
        {
            return await reader.ReadLineAsync(cancellationToken);
        }
        catch (Exception e) when (IsTruncation(e))
        {
            throw TruncatedResponse(e);
        }
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, CancellationToken cancellationToken, HttpContent? content = null, string? upgrade = null)
    {
        if (_node is { } other)
        {
            path = method == HttpMethod.Get
                ? ProxyPath(other, path)
                : throw new CommandException(ExitCode.Usage, $"--node {other}: only queries are forwarded to another node; run this command on {other}");
        }
        using var request = new HttpRequestMessage(method, _prefix + path) { Content = content };
        if (upgrade is not null)
        {
            request.Headers.Add("Connection", "Upgrade");
            request.Headers.Add("Upgrade", upgrade);
        }
        HttpResponseMessage response;
        try
        {
            response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        }
        catch (HttpRequestException e)
        {
            throw Unreachable(e);
        }
        if (upgrade is null ? response.IsSuccessStatusCode : response.StatusCode == HttpStatusCode.SwitchingProtocols)
            return response;
        using (response)
            throw ErrorResponse(response.StatusCode, await ReadBodyAsync(response, cancellationToken));
    }

    private async Task<byte[]> ReadBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        try
        {
            return await response.Content.ReadAsByteArrayAsync(cancellationToken);
        }
        catch (Exception e) when (IsTruncation(e))
        {
            throw TruncatedResponse(e);
        }
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(_socketPath), cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private CommandException Unreachable(HttpRequestException e)
    {
        if (IsThroughKubectl)
            return TruncatedResponse(e);
        var socket = e.InnerException as SocketException;
        var (reason, advice) = socket?.SocketErrorCode switch
        {
            SocketError.AccessDenied => ("permission denied", "Only the agent's user may access the socket: run as root."),
            SocketError.ConnectionRefused => ("nothing listens on it", NotRunningHint),
            SocketError.AddressNotAvailable => ("there is no such socket", NotRunningHint),
            null => (e.Message, NotRunningHint),
            _ => (socket.Message, NotRunningHint),
        };
        return new CommandException(ExitCode.Unreachable, [$"no agent at {_socketPath}: {reason}", .. advice.Split('\n')], e);
    }

    private const string NotRunningHint =
        """
        Is fabric-node running on this machine? Another socket: --admin-socket PATH or FABRIC_ADMIN_SOCKET.
        Without the agent its journal can still be read: fabric events --journal PATH
        """;

    private CommandException ErrorResponse(HttpStatusCode status, byte[] body)
    {
        var code = status == HttpStatusCode.BadRequest ? ExitCode.Usage : ExitCode.Failure;
        try
        {
            if (JsonSerializer.Deserialize(body, AdminJson.Default.AdminError) is { } error)
                return new CommandException(code, error.Error) { IsNotFound = status == HttpStatusCode.NotFound };
        }
        catch (JsonException)
        {
            // The body is not in the agent's error format, so only the status is known.
        }
        if (IsRemote)
            return new CommandException(ExitCode.Unreachable, $"the API server answered with HTTP status {(int)status}: {ParseErrorMessage(body)}");
        return new CommandException(code, $"the agent answered with HTTP status {(int)status}") { IsNotFound = status == HttpStatusCode.NotFound };
    }

    /// <summary>Extracts the error message from an API server's response, which is a Status object or plain text.</summary>
    private static string ParseErrorMessage(byte[] body)
    {
        try
        {
            return $"{(JsonNode.Parse(body) as JsonObject)?["message"]}";
        }
        catch (JsonException)
        {
            return Encoding.UTF8.GetString(body).Trim();
        }
    }

    /// <summary>Whether the connection has ended or was reset. HttpContent wraps such an error, and also that of a file to which it copies.</summary>
    private static bool IsTruncation(Exception e) =>
        (e is HttpRequestException ? e.InnerException : e) is HttpIOException or IOException { InnerException: SocketException };

    private CommandException TruncatedResponse(Exception e) => new(ExitCode.Unreachable, IsThroughKubectl
        ? $"the connection through kubectl ended before the answer was complete: {KubectlExec.Remedy}, and try again"
        : "the agent stopped or failed before its answer was complete; its log says why", e);

    private static CommandException InvalidResponse(string path, JsonException? e) => new(ExitCode.Failure,
        $"fabric {BuildVersion.Text} can't read the agent's answer to {path}: use the fabric command of the agent's version", e);
}
