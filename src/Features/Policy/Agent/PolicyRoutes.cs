using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes.Pods;
using Microsoft.AspNetCore.Http;

namespace Fabric.Policy.Agent;

/// <summary>The admin routes for network policies: rules, peers and recorded connections.</summary>
public sealed class PolicyRoutes(EventLoop loop, NodeReader reader) : IAdminRoutes
{
    private const string DisabledMessage = "this agent enforces no policies: it runs without the Kubernetes API, or with --network-policy off";

    public IEnumerable<AdminRoute> Routes =>
    [
        new(PolicyPaths.Policies, PoliciesAsync, "at"),
        new(PolicyPaths.PolicyPeers, PeersAsync) { ChecksParameters = true, ContentType = AdminRoute.JsonLines, IsSubscription = true },
        new(PodIndexLine.Path, PodIndexAsync, "format") { ContentType = AdminRoute.JsonLines },
        new(PolicyPaths.Connections, ConnectionsAsync, "of", "most"),
    ];

    /// <summary>Null if policies are off.</summary>
    internal PolicyFollower? Follower { get; init; }

    internal PolicyStatistics? Statistics { get; init; }

    /// <summary>Null if flow records are off.</summary>
    internal IConnectionRecords? Connections { get; init; }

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
        var follower = Follower ?? throw new AdminException(503, DisabledMessage);
        var status = await reader.ReadAsync(request.Aborted);
        var result = Connections is null
            ? new ConnectionsResult(status.At, status.Identity.Node, null, "its agent keeps no flow records: start it with --flow-records on", 0, [], [])
            : await loop.RunAsync(() => Connections.ReadConnectionsAsync(FilterOf(scopes, follower), max, request.Aborted));
        await request.WriteAsync(result with { ServiceCidrs = status.State.Bridge.Configured?.ServiceCidrs }, PolicyResultJson.Default.ConnectionsResult);
    }

    /// <summary>A filter for the pods in the scopes; null means all pods. Create it on the event loop; it can then be used on any thread.</summary>
    private static Func<RecordedPod, bool>? FilterOf(ImmutableArray<PodScope> scopes, PolicyFollower follower)
    {
        var namespaces = follower.Namespaces.ToDictionary();
        return scopes.IsEmpty ? null : pod =>
            scopes.Any(scope => scope.Matches(pod.Namespace, NamespaceLabels.Of(pod.Namespace, namespaces.GetValueOrDefault(pod.Namespace)), pod.Labels));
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
