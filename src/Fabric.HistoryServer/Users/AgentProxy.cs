using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using Fabric.Archive;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Forwards admin requests to an agent, which refuses those that would change something. Thread-safe.</summary>
/// <remarks>Any agent can answer for any node. The proxy tries the agent on the server's own node first, then those that last uploaded history.</remarks>
internal sealed partial class AgentProxy(ArchiveTls tls, UserApiOptions options, ArchiveApi archive, ILogger<AgentProxy> log, ReadAuthorizer? readers = null)
    : IDisposable
{
    /// <summary>Stays below an agent's limit of 64 connections.</summary>
    private const int MaxConnections = 48;

    private static readonly TimeSpan s_handshakeTimeout = TimeSpan.FromSeconds(5), s_idleTimeout = TimeSpan.FromSeconds(10);

    private HttpMessageInvoker? _http;

    /// <summary>Connections are short-lived, so that few outlast a node that dies.</summary>
    private HttpMessageInvoker Http => LazyInitializer.EnsureInitialized(ref _http, () => new HttpMessageInvoker(new SocketsHttpHandler
    {
        ConnectCallback = (_, token) => ConnectAsync(token), MaxConnectionsPerServer = MaxConnections, PooledConnectionIdleTimeout = s_idleTimeout,
        UseProxy = false, UseCookies = false, AllowAutoRedirect = false,
    }));

    /// <summary>Returns the node name of a reachable agent.</summary>
    /// <exception cref="ArchiveException">No agent is reachable.</exception>
    public async Task<NodeName> ChooseNodeAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, UrlOf(AdminPaths.Status));
        using var response = await SendAsync(request, hidesErrors: true, cancellationToken);
        return (await response.Content.ReadFromJsonAsync(AdminJson.Default.StatusResult, cancellationToken))!.Node;
    }

    /// <param name="path">NODE, and then the segments of an admin route.</param>
    /// <param name="hidesErrors">True for a namespace-scoped user, who must not see the agent's errors: they may quote other namespaces' data.</param>
    /// <exception cref="ArchiveException">No agent answers, or its error is hidden.</exception>
    public async Task ForwardAsync(HttpContext context, string[] path, bool hidesErrors, CancellationToken cancellationToken)
    {
        var incoming = context.Request;
        incoming.Path = new PathString($"/{string.Join('/', path[1..])}");
        // This server has the archive, so it answers these routes without an agent.
        if (HttpMethods.IsGet(incoming.Method)
            && incoming.Path.Value is ArchiveRoutes.Nodes or ArchiveRoutes.Segments or ArchiveRoutes.Segment or ArchiveRoutes.Index)
        {
            await archive.HandleAsync(context, hidesErrors ? ArchiveCaller.Team : ArchiveCaller.ClusterViewer);
            return;
        }

        // The connected agent evaluates what-if itself, and reads the archive for it.
        if (HttpMethods.IsPost(incoming.Method) && readers is not null)
            await readers.GrantAsync(await ChooseNodeAsync(cancellationToken), cancellationToken);

        using var request = new HttpRequestMessage(HttpMethod.Parse(incoming.Method), UrlOf(incoming.Path + incoming.QueryString));
        request.Headers.Add(HistoryApi.NodeHeader, Uri.EscapeDataString(path[0]));
        request.Content = HttpMethods.IsPost(incoming.Method) ? new StreamContent(incoming.Body) : null;
        using var response = await SendAsync(request, hidesErrors, cancellationToken);
        (context.Response.StatusCode, context.Response.ContentType) = ((int)response.StatusCode, response.Content.Headers.ContentType?.ToString());
        await response.Content.CopyToAsync(context.Response.Body, cancellationToken);
    }

    public void Dispose() => _http?.Dispose();

    private static string UrlOf(string path) => $"https://{ArchiveTls.AgentName}{path}";

    private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, bool hidesErrors, CancellationToken cancellationToken)
    {
        HttpResponseMessage response;
        try
        {
            response = await Http.SendAsync(request, cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable,
                $"the history server reaches no agent at port {options.Agent.Port}; tell the cluster's administrators: {tls.DescribeFailure(e)}", e);
        }

        // An error about a parameter repeats only the user's own input.
        if (!hidesErrors || response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.BadRequest)
            return response;
        using (response)
        {
            LogAgentFailed(request.RequestUri!.AbsolutePath, (await response.Content.ReadAsStringAsync(cancellationToken)).Trim());
            throw new ArchiveException(response.StatusCode, response.StatusCode == HttpStatusCode.NotFound
                ? "its agent has no history of that time"
                : "the agent is down or can't answer this; the history server's log has the reason");
        }
    }

    private async ValueTask<Stream> ConnectAsync(CancellationToken cancellationToken)
    {
        List<string> hosts = [.. archive.LastUploaders.Select(address => $"{address}").Prepend($"{options.Agent.Address}").Distinct()];
        for (var i = 0; ; i++)
        {
            try
            {
                var address = new DnsEndPoint(hosts[i], options.Agent.Port);
                return await tls.ConnectAsync(address, ArchiveTls.AgentName, s_handshakeTimeout, cancellationToken);
            }
            catch (Exception e) when (e is SocketException or IOException or OperationCanceledException && i + 1 < hosts.Count)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "an agent failed to serve {Path} for a namespace-scoped query: {Error}")]
    private partial void LogAgentFailed(string path, string error);
}
