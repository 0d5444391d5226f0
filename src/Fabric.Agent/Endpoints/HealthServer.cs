using System.Net;
using Fabric.Actors;
using Fabric.Agent.Base;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>Answers Kubernetes' probes: <c>/startupz</c>, <c>/readyz</c>, <c>/healthz</c>.</summary>
/// <remarks>
/// Liveness checks only that the event loop is responsive: a restart of the agent repairs neither Open vSwitch nor the cluster store, and would only add to an
/// outage of either.
/// </remarks>
/// <param name="started">Whether the agent has recovered and answers CNI calls; any thread.</param>
/// <param name="readiness">Called on the event loop.</param>
public sealed class HealthServer(EventLoop loop, LoopProbe probe, Func<bool> started, Func<Readiness> readiness, TimeProvider time)
    : IAsyncDisposable
{
    private HttpSocket? _socket;

    /// <summary>The address listened on; throws before <see cref="StartAsync"/>.</summary>
    public string Address => _socket!.Address;

    /// <exception cref="HttpSocketException">The address is in use or not local.</exception>
    public async Task StartAsync(IPEndPoint address, CancellationToken cancellationToken) =>
        _socket = await HttpSocket.ListenAsync(address, HandleAsync, cancellationToken).ConfigureAwait(false);

    public ValueTask DisposeAsync() => _socket?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task HandleAsync(HttpContext context)
    {
        try
        {
            var (status, text) = context.Request.Path.Value switch
            {
                _ when !HttpMethods.IsGet(context.Request.Method) && !HttpMethods.IsHead(context.Request.Method) =>
                    (405, "GET or HEAD"),
                "/startupz" => started() ? (200, "started") : (503, "recovering"),
                "/healthz" => await probe.IsResponsiveAsync(context.RequestAborted)
                    ? (200, "the event loop is running")
                    : (503, $"the event loop has been blocked for {LoopProbe.Deadline.TotalSeconds:0} s"),
                "/readyz" => await ReadyAsync(context.RequestAborted),
                _ => (404, "/startupz, /readyz, /healthz"),
            };
            context.Response.StatusCode = status;
            context.Response.ContentType = "text/plain; charset=utf-8";
            if (!HttpMethods.IsHead(context.Request.Method))
                await context.Response.WriteAsync($"{text}\n", context.RequestAborted);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The prober disconnected, so no response is needed.
            context.Abort();
        }
    }

    private async Task<(int Status, string Text)> ReadyAsync(CancellationToken cancellationToken)
    {
        if (!started())
            return (503, "recovering");
        try
        {
            var current = await loop.RunAsync(() => Task.FromResult(readiness())).WaitAsync(LoopProbe.Deadline, time, cancellationToken);
            return current.IsReady ? (200, "ready") : (503, $"{current.Code}: {current.Reason}");
        }
        catch (TimeoutException)
        {
            return (503, "the event loop does not answer");
        }
    }
}

/// <summary>Checks that the event loop is responsive: a callback posted to it must run within a deadline.</summary>
/// <remarks>Any thread. At most one probe is pending, so that repeated probes of a stuck loop use no extra memory.</remarks>
public sealed class LoopProbe(EventLoop loop, TimeProvider time)
{
    /// <summary>Longer than any single piece of work on the loop, and shorter than a user would wait for a pod.</summary>
    public static TimeSpan Deadline { get; } = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Task _probe = Task.CompletedTask;

    /// <summary>Whether the loop ran something within <see cref="Deadline"/> from now.</summary>
    public async Task<bool> IsResponsiveAsync(CancellationToken cancellationToken)
    {
        Task probe;
        lock (_gate)
        {
            if (_probe.IsCompleted)
                _probe = loop.RunAsync(() => Task.CompletedTask);
            probe = _probe;
        }
        try
        {
            await probe.WaitAsync(Deadline, time, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }
}
