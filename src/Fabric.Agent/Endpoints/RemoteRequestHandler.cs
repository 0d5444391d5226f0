using Fabric.Messages;
using Fabric.Remoting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Fabric.Agent.Endpoints;

/// <summary>Requests between agents. They use the admin socket's routes: <c>GET /v1/nodes/NAME/ports</c> here is <c>GET /v1/ports</c> on that node.</summary>
/// <param name="handleLocally">Answers a request to this agent's own admin socket.</param>
/// <param name="findRoute">The GET route of a path; null if there is none.</param>
public sealed class RemoteRequestHandler(Func<HttpContext, Task> handleLocally, Func<string, AdminRoute?> findRoute) : IRemoteRequestHandler
{
    /// <summary>Splits a path into the node's name and the path on that node; null if it names no node.</summary>
    public static (string Node, string Path)? Parse(string path) =>
        path.StartsWith(AdminPaths.Nodes, StringComparison.Ordinal) && path[AdminPaths.Nodes.Length..].Split('/', 2) is [{ Length: > 0 } node, var rest]
            ? (Uri.UnescapeDataString(node), $"/v1/{rest}")
            : null;

    /// <summary>Answers another agent. Mutating requests are refused: they are available only on the node's own admin socket.</summary>
    public async Task HandleAsync(string request, Action<int> setStatus, Stream response, CancellationToken cancellationToken)
    {
        var path = PathOf(request);
        if (findRoute(path) is null)
        {
            setStatus(404);
            return;
        }
        var lifetime = new Lifetime { RequestAborted = cancellationToken };
        var context = new DefaultHttpContext();
        context.Features.Set<IHttpRequestLifetimeFeature>(lifetime);
        context.Request.Method = HttpMethods.Get;
        context.Request.Path = path;
        context.Request.QueryString = new QueryString(request[path.Length..]);
        await using var body = new FirstWriteCallbackStream(response, () => setStatus(context.Response.StatusCode));
        context.Response.Body = body;
        await handleLocally(context);
        await context.Response.BodyWriter.FlushAsync(cancellationToken);
        if (lifetime.IsAborted)
            throw new IOException("the response was truncated");
    }

    public bool IsSubscription(string request) => request.Contains('?', StringComparison.Ordinal) && findRoute(PathOf(request)) is { IsSubscription: true };

    private static string PathOf(string target) => target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var end ? target[..end] : target;

    private sealed class Lifetime : IHttpRequestLifetimeFeature
    {
        public CancellationToken RequestAborted { get; set; }

        public bool IsAborted { get; private set; }

        public void Abort() => IsAborted = true;
    }
}
