using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Tells load balancers whether to send Service connections to this node, on the same ports and in the same format as kube-proxy.</summary>
/// <remarks>
/// One port reports the node's health. A Service with <c>externalTrafficPolicy: Local</c> has its own port, which reports the number of local endpoints. A port
/// that is in use, for example by kube-proxy until it is removed, is retried. Lives on the event loop; its requests do not.
/// </remarks>
/// <param name="isInSync">Whether Open vSwitch is in sync with the node's state.</param>
/// <param name="address">The address of the node's health check. The Services' health check ports use the same IP address.</param>
internal sealed class ServiceHealth(IPEndPoint address, EventLoop loop, NodeProjection projection, Func<bool> isInSync, OwnNode ownNode, TimeProvider time,
    ILogger<ServiceHealth> log)
    : IAgentPart
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long changes may take to reach Open vSwitch; kube-proxy has the same limit.</summary>
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(60);

    private readonly LoopProbe _probe = new(loop, time);
    private readonly Dictionary<int, HttpSocket> _listeners = [];
    private readonly HashSet<int> _busyPorts = [];

    // Written on the loop, read by requests.
    private DateTimeOffset _inSyncAt = time.GetUtcNow();
    private bool _isNodeDeleting;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                if (isInSync())
                    _inSyncAt = time.GetUtcNow();
                _isNodeDeleting = ownNode.Current is { } node
                    && (node.Metadata.DeletionTimestamp is not null || node.Spec?.Taints?.Any(taint => taint.Key == NodeObject.DeletionTaint) == true);
                await SyncListenersAsync(cancellationToken);
                await Task.Delay(PollInterval, time, cancellationToken);
            }
        }
        finally
        {
            foreach (var socket in _listeners.Values)
                await socket.DisposeAsync();
        }
    }

    /// <summary>Opens and closes ports as the node and the Services need them now.</summary>
    private async Task SyncListenersAsync(CancellationToken cancellationToken)
    {
        var wanted = projection.State.Services.Frontends.Select(f => (int)f.HealthCheckNodePort).Where(port => port != 0).Append(address.Port).ToHashSet();
        foreach (var port in _listeners.Keys.Except(wanted).ToList())
        {
            _listeners.Remove(port, out var socket);
            await socket!.DisposeAsync();
        }
        _busyPorts.IntersectWith(wanted);
        foreach (var port in wanted.Where(port => !_listeners.ContainsKey(port)))
        {
            try
            {
                _listeners[port] = await HttpSocket.ListenAsync(new IPEndPoint(address.Address, port),
                    port == address.Port ? HandleNodeCheckAsync : context => HandleServiceCheckAsync(port, context), cancellationToken);
                if (_busyPorts.Remove(port))
                    log.LogInformation("port {Port} is free again, and serves load balancer health checks", port);
            }
            catch (HttpSocketException e)
            {
                if (_busyPorts.Add(port))
                {
                    log.LogWarning("load balancer health checks can't be served on port {Port}; retrying: {Reason}{Advice}",
                        port, e.Message, e.IsTransient ? "; does kube-proxy still run?" : "");
                }
            }
        }
    }

    private async Task HandleNodeCheckAsync(HttpContext context)
    {
        var path = context.Request.Path.Value;
        if (path is not ("/healthz" or "/livez"))
        {
            context.Response.StatusCode = 404;
            return;
        }
        var (isHealthy, now, isDeleting) = (await IsHealthyAsync(context.RequestAborted), time.GetUtcNow(), _isNodeDeleting);
        // A node that is being deleted should get no new connections. It keeps working until it is gone, so liveness is reported separately.
        var isLiveness = path == "/livez";
        var family = new FamilyHealth(isHealthy ? now : _inSyncAt, isHealthy);
        await WriteAsync(context, isHealthy && (isLiveness || !isDeleting), new NodeHealth(family.LastUpdated, now)
        {
            NodeEligible = isLiveness ? null : !isDeleting,
            Healthy = isHealthy,
            Status = projection.State.PodCidrs.Select(block => block.IsV6 ? "IPv6" : "IPv4").Distinct().ToDictionary(name => name, _ => family),
        }, HealthJson.Default.NodeHealth);
    }

    private async Task HandleServiceCheckAsync(int port, HttpContext context)
    {
        var isHealthy = await IsHealthyAsync(context.RequestAborted);
        ServiceFrontend[] frontends = [.. projection.State.Services.Frontends.Where(f => f.HealthCheckNodePort == port)];
        if (frontends.Length == 0)
        {
            // The Service has just been removed.
            context.Response.StatusCode = 503;
            return;
        }
        // A pod may serve at several ports, and have an address of each family.
        var count = frontends.GroupBy(f => f.IsV6)
            .Max(family => family.SelectMany(f => f.Endpoints).Where(e => e.IsLocal && !e.IsTerminating).Select(e => e.Address).Distinct().Count());
        context.Response.Headers["X-Load-Balancing-Endpoint-Weight"] = count.ToString(CultureInfo.InvariantCulture);
        await WriteAsync(context, count > 0 && isHealthy,
            new LocalHealth(new CheckedService(frontends[0].Namespace, frontends[0].Name), count, isHealthy), HealthJson.Default.LocalHealth);
    }

    private async Task<bool> IsHealthyAsync(CancellationToken cancellationToken) =>
        await _probe.IsResponsiveAsync(cancellationToken) && time.GetUtcNow() - _inSyncAt < SyncTimeout;

    private static async Task WriteAsync<T>(HttpContext context, bool isHealthy, T response, JsonTypeInfo<T> json)
    {
        context.Response.StatusCode = isHealthy ? 200 : 503;
        context.Response.ContentType = "application/json";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        await context.Response.Body.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(response, json), context.RequestAborted);
    }
}
