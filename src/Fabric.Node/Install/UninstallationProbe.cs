using System.Net;
using Fabric.Agent.Endpoints;
using Microsoft.AspNetCore.Http;

namespace Fabric.Node.Install;

/// <summary>Serves the uninstaller's readiness probe, so that its DaemonSet's rollout completes when all nodes are clean.</summary>
/// <remarks>
/// It uses the agent's health address, and the agent may still be shutting down. So the probe has a path that the agent does not serve.
/// </remarks>
internal sealed class UninstallationProbe(IPEndPoint address) : IAsyncDisposable
{
    private const string ProbePath = "/uninstalled";

    private volatile bool _isClean;
    private HttpSocket? _socket;

    /// <summary>Starts listening. Later calls only update the result.</summary>
    /// <exception cref="IOException">The address is in use by a running agent or another program.</exception>
    public async Task PublishAsync(bool isClean, CancellationToken cancellationToken)
    {
        _isClean = isClean;
        try
        {
            _socket ??= await HttpSocket.ListenAsync(address, HandleAsync, cancellationToken);
        }
        catch (HttpSocketException e)
        {
            throw new IOException($"--health-address {address}: {e.Message}", e);
        }
    }

    public ValueTask DisposeAsync() => _socket?.DisposeAsync() ?? ValueTask.CompletedTask;

    private Task HandleAsync(HttpContext context)
    {
        var (status, text) = context.Request.Path.Value != ProbePath ? (404, ProbePath)
            : _isClean ? (200, "nothing of Fabric is left") : (503, "the uninstallation is incomplete; see this pod's log");
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"{text}\n", context.RequestAborted);
    }
}
