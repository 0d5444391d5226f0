using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes;
using Fabric.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Fabric.WhatIf.Agent;

/// <summary>The admin routes that evaluate a change, and the one that supplies a node's records for that.</summary>
/// <param name="evaluator">Null if policies are off, as is <see cref="Collector"/>.</param>
public sealed class WhatIfRoutes(TimeProvider time, IChangeEvaluator? evaluator) : IAdminRoutes
{
    private const string DisabledMessage = "this agent enforces no policies: it runs without the Kubernetes API, or with --network-policy off";

    public IEnumerable<AdminRoute> Routes =>
    [
        new(WhatIfPaths.WhatIf, request => AnswerAsync(request, PredictAsync), "since", "namespace", "teamSince")
        {
            Method = HttpMethods.Post, IsDryRun = true,
        },
        new(WhatIfPaths.TestPolicies, request => AnswerAsync(request, TestPoliciesAsync), "delete", "namespace", "teamSince")
        {
            Method = HttpMethods.Post, IsDryRun = true,
        },
        new(WhatIfPaths.Requests, RequestsAsync, RequestQuery.Parameters),
    ];

    internal RecordCollector? Collector { get; init; }

    private static string NamespaceOf(AdminRequest request) => request["namespace"] ?? "default";

    /// <summary>A team (a namespace-scoped user) may see only its own namespace.</summary>
    private static TeamView? TeamOf(AdminRequest request) =>
        request.TimeOf("teamSince", DateTimeOffset.MaxValue) is { } since ? new TeamView(NamespaceOf(request), since) : null;

    private static async Task<byte[]> ReadBodyAsync(AdminRequest request)
    {
        // The limit is set for these requests alone, because no other route takes a body.
        if (request.Context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = ProposedChange.MaxBytes;
        using var body = new MemoryStream();
        await request.Context.Request.Body.CopyToAsync(body, request.Aborted);
        return body.ToArray();
    }

    /// <summary>The objects of a body that is one object or a List. Those of other kinds are skipped.</summary>
    private static ImmutableArray<ProposedObject> ObjectsIn(byte[] body, string ns)
    {
        var root = body.Length == 0 ? default : JsonElement.Parse(body);
        JsonElement[] all = root.At("items") is { ValueKind: JsonValueKind.Array } items ? [.. items.EnumerateArray()] : [root];
        var invalid = all.Select(json => PolicyManifest.Read(json, ns)).FirstOrDefault(policy => policy?.Problems.IsEmpty == false);
        if (invalid is { Problems: [var first, ..] })
            throw new WhatIfException($"{invalid.Ref}: {string.Join("; ", invalid.Problems)}", first.Field, first.Value);
        return
        [
            .. from json in all
               let kind = EvaluatedKind.Of(json)
               where kind is not null
               select new ProposedObject(kind.IdOf(json, ns), "the request", json),
        ];
    }

    private static ProposedChange ChangeIn(byte[] body)
    {
        var change = JsonSerializer.Deserialize(body, WhatIfJson.Default.ProposedChange);
        // The serializer checks the nullability of properties, but not that of a list's elements.
        var hasNull = change is null || change.Objects.Concat<object?>(change.Others).Concat(change.Drained).Contains(null);
        return hasNull ? throw new JsonException("it has a null") : change!;
    }

    private async Task AnswerAsync(AdminRequest request, Func<AdminRequest, IChangeEvaluator, byte[], Task> answer)
    {
        try
        {
            await answer(request, evaluator ?? throw new AdminException(503, DisabledMessage), await ReadBodyAsync(request));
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

    private async Task PredictAsync(AdminRequest request, IChangeEvaluator changes, byte[] body)
    {
        var change = Parse("a change", () => ChangeIn(body));
        var since = request.TimeOf("since", time.GetUtcNow()) ?? time.GetUtcNow() - ProposedChange.DefaultPeriod;
        await request.WriteAsync(await changes.PredictAsync(change, since, TeamOf(request), request.Aborted), WhatIfJson.Default.WhatIfResult);
    }

    private static async Task TestPoliciesAsync(AdminRequest request, IChangeEvaluator changes, byte[] body)
    {
        var (ns, objects) = (NamespaceOf(request), Parse("policies", () => ObjectsIn(body, NamespaceOf(request))));
        ImmutableArray<string> deleted = [.. request.Query["delete"].OfType<string>()];
        if (deleted.IsEmpty && !objects.Any(proposed => EvaluatedKind.Named(proposed.Id.Kind)!.Role == KindRole.Policy))
        {
            throw new WhatIfException(
                "there is no policy to test: send NetworkPolicies or policies of another kind that Fabric enforces, or name one to delete", "delete", "");
        }
        var result = await changes.TestPoliciesAsync(new ProposedChange(ns, objects, [], []), deleted, TeamOf(request), request.Aborted);
        await request.WriteAsync(result, WhatIfJson.Default.PolicyTestResult);
    }

    private static T Parse<T>(string expected, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (JsonException e)
        {
            throw new WhatIfException($"the request's body must be {expected} as JSON: {e.Message}", "body", "");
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
        var query = new RequestQuery(request.TimeOf("since", time.GetUtcNow()) ?? time.GetUtcNow() - ConnectionsResult.Period,
            namespaces.IsEmpty ? null : namespaces, request["by"] is not null, limit);
        var collector = Collector ?? throw new AdminException(503, DisabledMessage);
        await request.WriteAsync(await collector.ReadLocalAsync(query, request.Aborted), RequestJson.Default.NodeRequests);
    }
}
