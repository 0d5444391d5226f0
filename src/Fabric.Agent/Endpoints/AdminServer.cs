using Fabric.Actors;
using Fabric.Agent.Remoting;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>Serves the registered <see cref="AdminRoute"/>s on the admin socket, and forwards requests for other nodes.</summary>
/// <remarks>No request can stop the agent: a failure is answered with an <see cref="AdminError"/> and reported to the observer.</remarks>
/// <param name="remoting">Null if other nodes can't be queried.</param>
public sealed class AdminServer(IEnumerable<IAdminRoutes> sources, NodeReader reader, IAdminObserver observer, AgentRemoting? remoting = null)
    : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private HttpSocket? _socket;

    /// <summary>Serves other agents' requests with the same handler as the local socket.</summary>
    public RemoteRequestHandler RemoteHandler => new(HandleAsync, GetRoute);

    // Built at the first request, so that the agent's start does not wait for it.
    private ILookup<string, AdminRoute> Routes => field ??= sources.SelectMany(s => s.Routes).OrderBy(r => r.When is null).ToLookup(r => r.Path);

    /// <summary>Listens on a unix socket with mode 0600; a file left by a killed agent is replaced.</summary>
    /// <exception cref="HttpSocketException">Another process listens there, or the directory is missing or not writable.</exception>
    public async Task StartAsync(string socketPath, CancellationToken cancellationToken) =>
        _socket = await HttpSocket.ListenAsync(socketPath, HandleAsync, cancellationToken).ConfigureAwait(false);

    /// <summary>Cancels running requests and closes the socket.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
            return;
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_socket is { } socket)
            await socket.DisposeAsync().ConfigureAwait(false);
        // Don't dispose _stopping: a request that outlives the shutdown timeout still uses its token.
    }

    /// <summary>Answers as the admin socket does, but refuses mutating requests and the agents' subscriptions.</summary>
    public Task HandleReadOnlyAsync(HttpContext context)
    {
        var (path, isGet) = (context.Request.Path.Value ?? "", HttpMethods.IsGet(context.Request.Method));
        var routes = Routes[isGet ? RemoteRequestHandler.Parse(path)?.Path ?? path : path];
        return routes.All(route => isGet ? !route.IsSubscription && !route.SendsTraffic : route.IsDryRun)
            ? HandleAsync(context)
            : RefuseAsync(context, new AdminException(403, "your access is read-only: this needs the right to exec into an agent's pod"));
    }

    private async Task HandleAsync(HttpContext context)
    {
        using var aborted = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, _stopping.Token);
        try
        {
            await DispatchAsync(new AdminRequest(context, aborted.Token));
        }
        catch (OperationCanceledException) when (aborted.IsCancellationRequested)
        {
            // The client disconnected, or the agent is stopping.
            context.Abort();
        }
        catch (AdminException e)
        {
            await RefuseAsync(context, e);
        }
        catch (TimeoutException e)
        {
            await FailAsync(context, 503, e,
                $"the agent's event loop did not answer within {NodeReader.LoopTimeout.TotalSeconds:0} s; its log may say why");
        }
        catch (JournalException e)
        {
            await FailAsync(context, 500, e, e.Message);
        }
        catch (Exception e)
        {
            await FailAsync(context, 500, e, $"the agent failed to answer: {e.Message}");
        }
    }

    private AdminRoute? GetRoute(string path) => Routes[path].LastOrDefault(r => HttpMethods.IsGet(r.Method));

    private Task DispatchAsync(AdminRequest request)
    {
        var (context, path) = (request.Context, request.Context.Request.Path.Value ?? "");
        if (RemoteRequestHandler.Parse(path) is var (node, remotePath) && GetRoute(remotePath) is { } remote)
            return ForwardAsync(request, node, remote);
        if (Routes[path].FirstOrDefault(r => r.When?.Invoke(request) != false) is not { } route)
        {
            var paths = Routes.Select(r => r.Key).Order(StringComparer.Ordinal).ToList();
            throw new AdminException(404, $"there is no '{path}'; there are {string.Join(", ", paths)}", null, null, [.. paths]);
        }
        RequireMethod(context, route.Method, $"{context.Request.Method} is not allowed: {path} accepts only {route.Method}");
        if (!route.ChecksParameters)
            request.AllowOnly(route.Parameters);
        context.Response.ContentType = route.ContentType;
        return route.Handle(request);
    }

    private async Task ForwardAsync(AdminRequest request, string node, AdminRoute route)
    {
        RequireMethod(request.Context, HttpMethods.Get, "only GET is forwarded to another node: send this request to that node's own agent");
        if (NodeName.Validate(node) is { } fault)
            throw new AdminException(400, fault, "node", node);
        if (remoting is null)
            throw new AdminException(503, "other nodes can't be queried through this agent: it runs with --remoting-address off", "node", node);
        var response = request.Context.Response;
        try
        {
            var members = (await reader.ReadAsync(request.Aborted)).Cluster?.Members ?? [];
            var underlay = members.FirstOrDefault(m => m.Node.Value == node && !m.IsFormer)?.UnderlayAddresses.FirstOrDefault();
            response.ContentType = request.Query.ContainsKey("watch") ? AdminRoute.JsonLines : route.ContentType;
            await remoting.QueryAsync(new NodeName(node), underlay?.ToIPAddress(), route.Path + request.Context.Request.QueryString,
                status => response.StatusCode = status, response.Body, request.Aborted);
        }
        catch (IOException e) when (!response.HasStarted)
        {
            throw new AdminException(503, e.Message, "node", node);
        }
    }

    private static void RequireMethod(HttpContext context, string method, string errorMessage)
    {
        if (HttpMethods.Equals(context.Request.Method, method))
            return;
        context.Response.Headers.Allow = method;
        throw new AdminException(405, errorMessage, null, null, method);
    }

    private Task FailAsync(HttpContext context, int status, Exception failure, string message)
    {
        observer.RequestFailed(context.Request.Path.Value ?? "", failure);
        return RefuseAsync(context, new AdminException(status, message));
    }

    private static async Task RefuseAsync(HttpContext context, AdminException refusal)
    {
        if (context.Response.HasStarted)
        {
            // A truncated response must not look complete.
            context.Abort();
            return;
        }
        try
        {
            (context.Response.StatusCode, context.Response.ContentType) = (refusal.Status, "application/json");
            await new AdminRequest(context, context.RequestAborted).WriteAsync(refusal.Error, AdminJson.Default.AdminError);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            context.Abort();
        }
    }
}
