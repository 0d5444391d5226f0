using System.Net;
using Fabric.Agent.Endpoints;
using Microsoft.AspNetCore.Http;

namespace Fabric.Node.Install;

/// <summary>Tells Kubernetes' readiness probe whether a machine is clean, so that a DaemonSet counts as rolled out when all are.</summary>
/// <remarks>
/// It listens where the agent did, and the agent may still be ending. So the path is one that the agent does not answer with success.
/// </remarks>
internal sealed class UninstallationProbe(IPEndPoint address) : IAsyncDisposable
{
    private const string ProbePath = "/uninstalled";

    private volatile bool _isClean;
    private HttpSocket? _socket;

    /// <summary>Answers from now on. A repeat only sets what is answered.</summary>
    /// <exception cref="IOException">The address is taken: by an agent that has not ended, or by another program.</exception>
    public async Task SayAsync(bool isClean, CancellationToken cancellationToken)
    {
        _isClean = isClean;
        try
        {
            _socket ??= await HttpSocket.ListenAsync(address, AnswerAsync, cancellationToken);
        }
        catch (HttpSocketException e)
        {
            throw new IOException($"--health-address {address}: {e.Message}", e);
        }
    }

    public ValueTask DisposeAsync() => _socket?.DisposeAsync() ?? ValueTask.CompletedTask;

    private Task AnswerAsync(HttpContext context)
    {
        var (status, text) = context.Request.Path.Value != ProbePath ? (404, ProbePath)
            : _isClean ? (200, "nothing of Fabric is left") : (503, "something of Fabric is left");
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"{text}\n", context.RequestAborted);
    }
}
