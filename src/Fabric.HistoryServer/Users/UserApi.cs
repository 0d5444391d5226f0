using System.Net;
using System.Text;
using System.Text.Json;
using Fabric.Archive;
using Fabric.CommandLine;
using Fabric.Kubernetes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;

namespace Fabric.HistoryServer;

/// <summary>Serves <see cref="HistoryApi"/> to the API server, which has authenticated the user.</summary>
internal sealed class UserApi(ApiRegistration registration, UserAuthorizer authorizer, UserQuotas quotas, AgentProxy agents, QueryRunner runner,
    AuditLog audit, IKubernetesApi api, QueryLimits limits, IHostApplicationLifetime lifetime)
{
    private const int MaxArgumentsLength = 16 << 10;

    /// <summary>The API discovery document. Nothing can be listed or deleted, so Kubernetes' controllers leave these resources alone.</summary>
    private const string Discovery = $$"""
        {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "{{HistoryApi.Group}}/{{HistoryApi.Version}}", "resources": [
          {"name": "agents", "singularName": "agent", "namespaced": false, "kind": "Agent", "verbs": []},
          {"name": "agents/proxy", "singularName": "", "namespaced": false, "kind": "Agent", "verbs": ["create", "get"]},
          {"name": "questions", "singularName": "question", "namespaced": true, "kind": "Question", "verbs": []},
          {"name": "questions/proxy", "singularName": "", "namespaced": true, "kind": "Question", "verbs": ["create"]}]}
        """;

    /// <summary>Without an OpenAPI document, the API server logs an error every minute. The field <c>paths</c> also serves as the OpenAPI v3 index.</summary>
    private const string EmptyOpenApi = $$"""{"swagger": "2.0", "info": {"title": "{{HistoryApi.Group}}", "version": "{{HistoryApi.Version}}"}, "paths": {} }""";

    public Task HandleAsync(HttpContext context)
    {
        var request = context.Request;
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = CommandRequest.MaxBytes;
        var path = request.Path.StartsWithSegments(HistoryApi.Root, StringComparison.Ordinal, out var rest) ? rest.Value!.Split('/')[1..] : null;
        switch (request.Method, path)
        {
            case ("GET", []):
                return WriteJsonAsync(context, Discovery);
            case ("GET", null) when request.Path.Value is "/openapi/v2" or "/openapi/v3":
                return WriteJsonAsync(context, EmptyOpenApi);
            case ("POST", ["namespaces", [_, ..] ns, HistoryApi.QueryResource, "new", HistoryApi.Subresource]):
                return ServeAsync(context, HistoryApi.QueryPermission(ns), (user, token) => RunQueryAsync(context, user, ns, token));
            case ("GET" or "POST", [HistoryApi.AgentResource, var node, HistoryApi.Subresource, .. var route]):
                return ServeAsync(context, HistoryApi.AgentReadPermission(request.Method == "GET" ? "get" : "create"), (user, token) =>
                {
                    audit.RecordQuery(user, null, [request.Method, node, $"/{string.Join('/', route)}{request.QueryString}"]);
                    return agents.ForwardAsync(context, [node, .. route], hidesErrors: false, token);
                });
            default:
                return ArchiveApi.WriteErrorAsync(context,
                    new ArchiveException(HttpStatusCode.NotFound, "the history server has no such route: use kubectl fabric"));
        }
    }

    /// <summary>Proxies requests from the <c>fabric</c> child processes, which run the queries of teams (namespace-scoped users), to the agents.</summary>
    public async Task HandleChildRequestAsync(HttpContext context)
    {
        try
        {
            await agents.ForwardAsync(context, context.Request.Path.Value!.Split('/')[1..], hidesErrors: true, context.RequestAborted);
        }
        catch (ArchiveException e)
        {
            await ArchiveApi.WriteErrorAsync(context, e);
        }
    }

    private static Task WriteJsonAsync(HttpContext context, string json)
    {
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(json, context.RequestAborted);
    }

    private static async Task SendAsync(HttpResponse response, OutputChunk chunk, CancellationToken cancellationToken) =>
        await response.Body.WriteAsync(
            (byte[])[.. JsonSerializer.SerializeToUtf8Bytes(chunk, HistoryApiJson.Default.OutputChunk), (byte)'\n'], cancellationToken);

    private static async Task<CommandRequest> ReadQueryAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        try
        {
            var query = await JsonSerializer.DeserializeAsync(request.Body, HistoryApiJson.Default.CommandRequest, cancellationToken);
            if (query is not { Arguments.IsDefault: false } || query.Arguments.Any(argument => argument?.Contains('\0', StringComparison.Ordinal) != false))
                throw new JsonException("arguments must be a list of strings");
            return query.Arguments.Sum(argument => argument.Length + 1) <= MaxArgumentsLength
                ? query
                : throw new ArchiveException(HttpStatusCode.BadRequest, $"the command line has more than {MaxArgumentsLength} characters: shorten it");
        }
        catch (JsonException e)
        {
            throw new ArchiveException(HttpStatusCode.BadRequest, $"the query is invalid; send it with kubectl fabric: {e.Message}", e);
        }
        catch (BadHttpRequestException e) when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            throw new ArchiveException(HttpStatusCode.RequestEntityTooLarge, CommandRequest.TooLargeMessage, e);
        }
    }

    private async Task ServeAsync(HttpContext context, ResourceAccess access, Func<string, CancellationToken, Task> serve)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, lifetime.ApplicationStopping);
        var review = registration.FrontProxy!.UserOf(context.Request.Headers);
        try
        {
            var user = review?.User ?? throw new ArchiveException(HttpStatusCode.Unauthorized, "the API server sent no user name");
            await quotas.RunAsync(user, access.Namespace,
                () => authorizer.RunAsync(review with { ResourceAttributes = access }, token => serve(user, token), stop.Token), stop.Token);
        }
        catch (Exception e) when (e is ArchiveException or KubernetesException)
        {
            var refusal = e as ArchiveException ?? new ArchiveException(HttpStatusCode.ServiceUnavailable, $"your rights can't be checked; try again: {e.Message}");
            audit.RecordRefusal(review?.User ?? "", access.Namespace, refusal);
            if (!context.Response.HasStarted || access.Namespace is null)
            {
                await ArchiveApi.WriteErrorAsync(context, refusal);
                return;
            }

            await SendAsync(context.Response, new OutputChunk(Error: Encoding.UTF8.GetBytes($"fabric: {refusal.Message}\n")), stop.Token);
            await SendAsync(context.Response, new OutputChunk(ExitCode: ExitCode.Unreachable), stop.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or HttpRequestException or IOException)
        {
            // The user or the agent has disconnected. Abort, so that the response does not look complete.
            context.Abort();
        }
    }

    private async Task RunQueryAsync(HttpContext context, string user, string ns, CancellationToken cancellationToken)
    {
        var query = await ReadQueryAsync(context.Request, cancellationToken);
        audit.RecordQuery(user, ns, query.Arguments);
        var team = new TeamScope(ns, await GetCreationTimeAsync(ns, cancellationToken), limits.MaxRange);
        var node = await agents.ChooseNodeAsync(cancellationToken);
        context.Response.ContentType = "application/x-ndjson";
        var exitCode = await runner.RunAsync(query, team, node, (chunk, token) => SendAsync(context.Response, chunk, token), cancellationToken);
        await SendAsync(context.Response, new OutputChunk(ExitCode: exitCode), cancellationToken);
    }

    private async Task<DateTimeOffset> GetCreationTimeAsync(string ns, CancellationToken cancellationToken)
    {
        try
        {
            return (await api.GetAsync(NamespaceObject.Resource, null, ns, cancellationToken)).Metadata.CreationTimestamp!.Value;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            throw new ArchiveException(HttpStatusCode.NotFound, $"there is no namespace {ns}: name another with -n", e);
        }
    }
}
