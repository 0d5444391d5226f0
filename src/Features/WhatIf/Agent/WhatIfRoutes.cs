using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Fabric.WhatIf.Agent;

/// <summary>The admin route that evaluates a change, and the one that supplies a node's records for that.</summary>
/// <param name="evaluator">Null if policies are off, as is <see cref="Collector"/>.</param>
public sealed class WhatIfRoutes(TimeProvider time, IChangeEvaluator? evaluator) : IAdminRoutes
{
    private const string DisabledMessage = "this agent enforces no policies: it runs without the Kubernetes API, or with --network-policy off";

    public IEnumerable<AdminRoute> Routes =>
    [
        new(WhatIfPaths.WhatIf, PredictAsync, "since", "namespace", "teamSince")
        {
            Method = HttpMethods.Post, IsDryRun = true,
        },
        new(WhatIfPaths.Requests, RequestsAsync, RequestQuery.Parameters),
    ];

    internal RecordCollector? Collector { get; init; }

    /// <summary>A team (a namespace-scoped user) may see only its own namespace.</summary>
    private static TeamView? TeamOf(AdminRequest request) =>
        request.TimeOf("teamSince", DateTimeOffset.MaxValue) is { } since ? new TeamView(request["namespace"] ?? "default", since) : null;

    private static async Task<byte[]> ReadBodyAsync(AdminRequest request)
    {
        // The limit is set for this request alone, because no other route takes a body.
        if (request.Context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = ProposedChange.MaxBytes;
        using var body = new MemoryStream();
        await request.Context.Request.Body.CopyToAsync(body, request.Aborted);
        return body.ToArray();
    }

    private static ProposedChange ChangeIn(byte[] body)
    {
        try
        {
            var change = JsonSerializer.Deserialize(body, WhatIfJson.Default.ProposedChange);
            // The serializer checks the nullability of properties, but not that of a list's elements.
            var hasNull = change is null || change.Objects.Concat<object?>(change.Others).Concat(change.Drained).Contains(null);
            return hasNull ? throw new JsonException("it has a null") : change!;
        }
        catch (JsonException e)
        {
            throw new WhatIfException($"the request's body must be a change as JSON: {e.Message}", "body", "");
        }
    }

    private async Task PredictAsync(AdminRequest request)
    {
        var changes = evaluator ?? throw new AdminException(503, DisabledMessage);
        var since = request.TimeOf("since", time.GetUtcNow()) ?? time.GetUtcNow() - ProposedChange.DefaultPeriod;
        try
        {
            var change = ChangeIn(await ReadBodyAsync(request));
            await request.WriteAsync(await changes.PredictAsync(change, since, TeamOf(request), request.Aborted), WhatIfJson.Default.WhatIfResult);
        }
        catch (WhatIfException e)
        {
            throw new AdminException(e.Parameter is null ? 503 : 400, e.Message, e.Parameter, e.Value);
        }
        catch (BadHttpRequestException e) when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            throw new AdminException(400, $"the objects have more than {ProposedChange.MaxBytes >> 20} MiB: test fewer at once", "body", "");
        }
    }

    private async Task RequestsAsync(AdminRequest request)
    {
        var limit = int.MaxValue;
        if (request["limit"] is { } number && !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out limit))
            throw new AdminException(400, "'limit' must be a whole number", "limit", number);
        if (request["by"] is { } grouping and not "workload")
            throw new AdminException(400, "'by' must be workload, or be left out", "by", grouping, "workload");
        var namespaces = request.Query["in"].OfType<string>().ToImmutableHashSet();
        var query = new RequestQuery(request.TimeOf("since", time.GetUtcNow()) ?? time.GetUtcNow() - ProposedChange.DefaultPeriod,
            namespaces.IsEmpty ? null : namespaces, limit);
        var collector = Collector ?? throw new AdminException(503, DisabledMessage);
        await request.WriteAsync(await collector.ReadLocalAsync(query, request.Aborted), RequestJson.Default.NodeRequests);
    }
}
