using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.CommandLine.Sources;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>Serves the read-only admin API over mutual TLS, so that the history server can query agents for its users.</summary>
internal sealed class QueryListener(NodeName node, ArchiveOptions options, TimeProvider time, ILogger<QueryListener> log) : IAgentPart, IReadOnlyListener
{
    private readonly TaskCompletionSource<RequestDelegate> _admin = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ArchiveTls _tls = new(options.TlsFolder, time);
    private readonly WarningLimiter _refusals = new(time);

    public void Serve(RequestDelegate handler) => _admin.SetResult(handler);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromMinutes(5));
        while (true)
        {
            try
            {
                await using var socket = await Task.Run(() => HttpSocket.ListenAsync(options.QueryAddress!,
                    () => _tls.CreateServerOptions(ArchiveTls.ServerName, OnRefused), HandleAsync, cancellationToken), cancellationToken);
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }
            catch (HttpSocketException e)
            {
                // Retry instead of stopping the agent: the pod network must not depend on this listener.
                log.LogWarning("the history server can't query this agent; free the port, or change --history-query-address: {Reason}", e.Message);
                await Task.Delay(backoff.Next(), time, cancellationToken);
            }
        }
    }

    private void OnRefused(string reason)
    {
        if (_refusals.TryAcquire())
            log.LogWarning("refused a connection to the port for the history server's queries: {Reason}", reason);
    }

    private async Task HandleAsync(HttpContext context)
    {
        var request = context.Request;
        // The history server names the wanted node in a header. For another node, rewrite the path so that this agent forwards the request to it.
        if (NodeName.TryParse($"{request.Headers[HistoryApi.NodeHeader]}", null, out var target) && target != node && HttpMethods.IsGet(request.Method)
            && request.Path.StartsWithSegments("/v1") && RemoteRequestHandler.Parse(request.Path.Value!) is null)
            request.Path = new PathString(AgentClient.ProxyPath(target, request.Path.Value!));
        await (await _admin.Task)(context);
    }
}
