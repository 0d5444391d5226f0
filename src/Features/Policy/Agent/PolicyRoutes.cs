using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes.Pods;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Fabric.Policy.Agent;

/// <summary>The admin routes for network policies: rules, peers, recorded connections and dry runs.</summary>
/// <param name="dryRun">Null if policies are off, as are <see cref="Follower"/> and <see cref="Connections"/>.</param>
public sealed class PolicyRoutes(EventLoop loop, NodeReader reader, IPolicyDryRun? dryRun) : IAdminRoutes
{
    /// <summary>The API server accepts objects of up to 1.5 MiB, and a file may contain several.</summary>
    private const int MaxPolicyBytes = 8 * 1024 * 1024;

    private const string DisabledMessage = "this agent enforces no policies: it runs without the Kubernetes API, or with --network-policy off";

    public IEnumerable<AdminRoute> Routes =>
    [
        new(PolicyPaths.Policies, PoliciesAsync, "at"),
        new(PolicyPaths.PolicyPeers, PeersAsync) { ChecksParameters = true, ContentType = AdminRoute.JsonLines, IsSubscription = true },
        new(PodIndexLine.Path, PodIndexAsync, "format") { ContentType = AdminRoute.JsonLines },
        new(PolicyPaths.Connections, ConnectionsAsync, "of", "most"),
        new(PolicyPaths.TestPolicies, DryRunAsync, "delete", "namespace", "teamSince") { Method = HttpMethods.Post, IsDryRun = true },
    ];

    internal PolicyFollower? Follower { get; init; }

    internal PolicyStatistics? Statistics { get; init; }

    internal ClusterConnections? Connections { get; init; }

    private async Task PoliciesAsync(AdminRequest request)
    {
        var result = request["at"] is { } at
            ? await reader.ReadPastAsync(at, past => Task.FromResult(past.Policies()), request.Aborted)
            : await ReadCurrentAsync(request.Aborted);
        await request.WriteAsync(result, PolicyResultJson.Default.PoliciesResult);
    }

    private async Task<PoliciesResult> ReadCurrentAsync(CancellationToken cancellationToken)
    {
        var status = await reader.ReadAsync(cancellationToken);
        var (followerStatus, audited, counts) = await reader.OnLoopAsync(async () => (Follower?.GetStatus(), Follower?.GetAuditedPolicies().Policies ?? [],
            Statistics is null ? null : await Statistics.CountAsync(status.State, onlyDrops: false, cancellationToken)), cancellationToken);
        return PolicyResults.Policies(status.CurrentState, counts, followerStatus?.Faults ?? [], followerStatus?.Conditions ?? []) with { Audited = audited };
    }

    private async Task PeersAsync(AdminRequest request)
    {
        try
        {
            // With for=all, only the leader may respond.
            var leaderOnly = request["for"] == "all";
            if (Follower is null || !await loop.RunAsync(() => Follower.Peers.ServeAsync(
                    TakeSets(request), leaderOnly, lines => Task.Run(() => WriteAsync(lines)), request.Aborted)))
                throw new AdminException(503, "this agent does not know the peers of policies; query the leader");
        }
        catch (FormatException e)
        {
            throw new AdminException(400, e.Message, "set");
        }

        async Task WriteAsync(IReadOnlyList<PolicyPeersLine> lines)
        {
            foreach (var line in lines)
                await request.WriteAsync(line, PolicyResultJson.Default.PolicyPeersLine);
            // With nothing to send yet, an empty line tells the caller that the subscription was accepted.
            if (lines.Count == 0)
                await request.Context.Response.BodyWriter.WriteAsync("\n"u8.ToArray(), request.Aborted);
        }
    }

    private async Task PodIndexAsync(AdminRequest request)
    {
        if (request["format"] is { } format and not PodIndexLine.Format)
            throw new AdminException(400, $"this agent has the pod index in format {PodIndexLine.Format} only", "format", format, PodIndexLine.Format);
        var pods = await loop.RunAsync(() => Task.FromResult(Follower?.Peers.PodSnapshot))
            ?? throw new AdminException(503, "this agent has no up-to-date list of the cluster's pods; ask the leader");
        foreach (var line in PodIndexLine.Of(pods))
            await request.WriteAsync(line, PodIndexJson.Default.PodIndexLine);
    }

    /// <summary>Parses each requested set, NAME or NAME@DIGEST, where the digest identifies the members that the caller already has.</summary>
    /// <remarks>Clears the query, which would stay in memory during the response. A leader serves over 100,000 sets.</remarks>
    private static ImmutableSortedDictionary<string, string?> TakeSets(AdminRequest request)
    {
        var sets = ImmutableSortedDictionary.CreateBuilder<string, string?>(StringComparer.Ordinal);
        foreach (var text in request.Query["set"].OfType<string>())
        {
            var at = text.LastIndexOf('@');
            sets[at < 0 ? text : text[..at]] = at < 0 ? null : text[(at + 1)..];
        }
        request.Context.Request.Query = QueryCollection.Empty;
        return sets.ToImmutable();
    }

    private async Task ConnectionsAsync(AdminRequest request)
    {
        var max = int.MaxValue;
        if (request.Query["most"] is [{ } number] && !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out max))
            throw new AdminException(400, "'most' must be a whole number", "most", number);
        var scopes = request.Query["of"].OfType<string>().Select(text => ParseScope(text)
            ?? throw new AdminException(400, "'of' must be a selector of pods, as 'pods app=db in namespace shop'", "of", text)).ToImmutableArray();
        var connections = Connections ?? throw new AdminException(503, DisabledMessage);
        await request.WriteAsync(await connections.ReadLocalAsync(scopes, max, request.Aborted), PolicyResultJson.Default.ConnectionsResult);
    }

    private async Task DryRunAsync(AdminRequest request)
    {
        if (dryRun is null)
            throw new AdminException(503, DisabledMessage);
        var ns = request["namespace"] ?? "default";
        ImmutableArray<string> deleted = [.. request.Query["delete"].OfType<string>()];
        try
        {
            var changed = await ReadPoliciesAsync(request.Context, ns, request.Aborted);
            if (changed.IsEmpty && deleted.IsEmpty)
                throw new PolicyDryRunException(
                    "there is no policy to test: send NetworkPolicies, ClusterNetworkPolicies or MultiNetworkPolicies, or name one to delete", "delete", "");
            // A team (a namespace-scoped user) may see only its own namespace.
            var team = request.TimeOf("teamSince", DateTimeOffset.MaxValue) is { } since ? new DryRunTeam(ns, since) : null;
            await request.WriteAsync(await dryRun.TestAsync(changed, deleted, ns, team, request.Aborted), PolicyResultJson.Default.PolicyTestResult);
        }
        catch (PolicyDryRunException e)
        {
            throw new AdminException(e.Parameter is null ? 503 : 400, e.Message, e.Parameter, e.Value);
        }
    }

    /// <summary>The policies in the request body, which is one object or a List. Objects of other kinds are skipped.</summary>
    /// <exception cref="PolicyDryRunException">The body is not JSON, or a policy is invalid.</exception>
    private static async Task<ImmutableArray<PolicyDefinition>> ReadPoliciesAsync(HttpContext context, string ns, CancellationToken cancellationToken)
    {
        // The limit is set for this request alone, because no other route takes a body.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = MaxPolicyBytes;
        try
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, cancellationToken);
            if (body.Length == 0)
                return [];
            using var json = JsonDocument.Parse(body.GetBuffer().AsMemory(0, (int)body.Length));
            // Cloned, because the policies keep references into the document, which is disposed here.
            var root = json.RootElement.Clone();
            var all = root.ValueKind == JsonValueKind.Object && root.TryGetProperty("items", out var items) && items.ValueKind == JsonValueKind.Array
                ? items.EnumerateArray().ToArray() : [root];
            ImmutableArray<PolicyDefinition> policies = [.. all.Select(o => PolicyManifest.Read(o, ns)).OfType<PolicyDefinition>()];
            return policies.FirstOrDefault(p => !p.Problems.IsEmpty) is { Problems: [var first, ..] } invalid
                ? throw new PolicyDryRunException($"{invalid.Ref}: {string.Join("; ", invalid.Problems)}", first.Field, first.Value)
                : policies;
        }
        catch (JsonException e)
        {
            throw new PolicyDryRunException($"the request's body must be policies as JSON: {e.Message}", "body", "");
        }
        catch (BadHttpRequestException e) when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            throw new PolicyDryRunException($"the policies have more than {MaxPolicyBytes >> 20} MiB: test fewer at once", "body", "");
        }
    }

    private static PodScope? ParseScope(string text)
    {
        try
        {
            return PeerSelector.Parse(text) is { Ports: [], Block: null, Attachments: [] } selector ? selector.Scope : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}

/// <summary>The agent's policy status in addition to the node state.</summary>
/// <param name="Faults">Errors in policies that keep parts of them from being applied.</param>
/// <param name="Conditions">Why the state may lag behind the cluster's policies, or allow more or less traffic than they specify.</param>
/// <param name="WatchesPods">Whether this agent watches all pods of the cluster.</param>
public sealed record PolicyFollowerStatus(ImmutableArray<PolicyFaultEntry> Faults, ImmutableArray<string> Conditions, bool WatchesPods);
