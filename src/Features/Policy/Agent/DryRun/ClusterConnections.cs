using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Queries all agents for their recorded connections. Can be called on any thread.</summary>
/// <param name="recorder">Null if flow records are off.</param>
/// <param name="remoting">Null if other agents can't be queried.</param>
internal sealed class ClusterConnections(
    NodeName node, EventLoop loop, PolicyFollower policies, Func<NodeState> state, Func<ClusterStatus> cluster, TimeProvider time,
    IConnectionRecords? recorder = null, AgentRemoting? remoting = null, IArchivedConnections? archive = null)
{
    /// <summary>The maximum number of concurrent requests.</summary>
    private const int MaxConcurrency = 16;

    /// <summary>About 50 MB, shared by all nodes. Beyond 2,000 nodes, the minimum of 100 for each exceeds it.</summary>
    private const int MaxConnections = 200_000;

    /// <summary>A request must fit into one message. With more selectors it is simpler to request everything.</summary>
    private const int MaxSelectors = 200;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <param name="scopes">The pods whose connections are requested; empty for all pods.</param>
    public Task<ConnectionsResult> ReadLocalAsync(ImmutableArray<PodScope> scopes, int limit, CancellationToken cancellationToken) => loop.RunAsync(async () =>
    {
        var result = recorder is null
            ? new ConnectionsResult(time.GetUtcNow(), node, null, "its agent keeps no flow records: start it with --flow-records on", 0, [], [])
            : await recorder.ReadConnectionsAsync(CreatePodFilter(scopes), limit, cancellationToken);
        return result with { ServiceCidrs = state().Bridge.Configured?.ServiceCidrs };
    });

    public async Task<ClusterRecords> ReadAllAsync(ImmutableArray<PodScope> scopes, CancellationToken cancellationToken)
    {
        var (status, nodeState, podFilter) = await loop.RunAsync(() => Task.FromResult((cluster(), state(), CreatePodFilter(scopes))));
        var bridge = nodeState.Bridge.Configured;
        // Pods keep running while their node's agent is stopped, so such a node must be reported.
        var others = status.Members.Where(m => !m.IsFormer && m.Node != node && m.State != MemberState.Removed).ToArray();
        var limit = Math.Max(100, MaxConnections / (others.Length + 1));
        var query = string.Create(CultureInfo.InvariantCulture, $"{PolicyPaths.Connections}?most={limit}")
            + (scopes.Length > MaxSelectors ? "" : string.Concat(scopes.Select(scope => $"&of={Uri.EscapeDataString($"{scope}")}")));
        using var slots = new SemaphoreSlim(MaxConcurrency);
        var requests = others.Select(TryQueryAsync).ToArray();
        var results = new List<ConnectionsResult> { await ReadLocalAsync(scopes, limit, cancellationToken) };
        var failed = new List<FailedAgent>();
        foreach (var (result, fault) in await Task.WhenAll(requests))
        {
            if (result is not null)
                results.Add(result);
            else
                failed.Add(fault!);
        }
        if (archive is not null)
            results.AddRange(await archive.ReadAsync(results.Select(a => a.Node).ToHashSet(), podFilter, limit, cancellationToken));
        failed.AddRange(results.Where(a => a.Fault is not null).Select(a => new FailedAgent(a.Node, a.Fault!)));
        var blocks = status.Members.SelectMany(m => m.PodCidrs).Concat(bridge?.PodCidrs ?? []);
        return new ClusterRecords([.. results], [.. failed.OrderBy(s => s.Node)], bridge?.ClusterCidrs ?? [],
            [.. blocks.SelectMany(c => new[] { GatewayEndpoint.GatewayOf(c), GatewayEndpoint.HostSourceOf(c) })])
        {
            ServiceCidrs = bridge?.ServiceCidrs ?? [],
            Nodes = PeerNodes.Of(nodeState),
            RemovedNodes =
            [
                .. status.Members.Where(m => m.IsFormer && time.GetUtcNow() - m.Since < ConnectionsResult.Period).Select(m => m.Node)
                    .Except(results.Where(a => a.Fault is null).Select(a => a.Node)).Except(others.Select(m => m.Node).Append(node)).Order(),
            ],
            NodeAddresses =
                others.DistinctBy(m => m.Node).ToImmutableDictionary(m => m.Node, m => m.UnderlayAddresses).Add(node, LocalNodeAddresses.Of(bridge)),
        };

        async Task<(ConnectionsResult? Result, FailedAgent? Fault)> TryQueryAsync(MemberView other)
        {
            await slots.WaitAsync(cancellationToken);
            using var timeout = new CancellationTokenSource(RequestTimeout);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            try
            {
                return (await QueryNodeAsync(other, query, linked.Token), null);
            }
            catch (Exception e) when (e is IOException or JsonException)
            {
                return (null, new FailedAgent(other.Node, e.Message));
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return (null, new FailedAgent(other.Node, $"its agent did not answer within {RequestTimeout.TotalSeconds:0} s"));
            }
            finally
            {
                slots.Release();
            }
        }
    }

    /// <summary>A filter for the pods in the scopes; null means all pods. Create it on the event loop; it can then be used on any thread.</summary>
    private Func<RecordedPod, bool>? CreatePodFilter(ImmutableArray<PodScope> scopes)
    {
        var namespaces = policies.WatchedObjects?.Namespaces;
        return scopes.IsEmpty ? null : pod =>
            scopes.Any(scope => scope.Matches(pod.Namespace, NamespaceLabels.Of(pod.Namespace, namespaces?.GetValueOrDefault(pod.Namespace)), pod.Labels));
    }

    private async Task<ConnectionsResult> QueryNodeAsync(MemberView other, string query, CancellationToken cancellationToken)
    {
        if (remoting is null)
            throw new IOException("other nodes can't be queried through this agent: it runs with --remoting-address off");
        var status = 0;
        using var body = new MemoryStream();
        IpAddress? underlay = other.UnderlayAddresses.IsEmpty ? null : other.UnderlayAddresses[0];
        await remoting.QueryAsync(other.Node, underlay?.ToIPAddress(), query, s => status = s, body, cancellationToken);
        body.Position = 0;
        return status switch
        {
            200 => JsonSerializer.Deserialize(body, PolicyResultJson.Default.ConnectionsResult) ?? throw new JsonException("the response is empty"),
            // Its release does not have this route.
            404 => throw new IOException($"its agent records no connections: it has version {other.Version}"),
            _ => throw new IOException(JsonSerializer.Deserialize(body, AdminJson.Default.AdminError)?.Error),
        };
    }
}

/// <summary>The connection records of all nodes.</summary>
/// <param name="FailedAgents">The nodes whose records are missing or incomplete.</param>
/// <param name="ClusterCidrs">The address ranges of pods.</param>
/// <param name="GatewayAddresses">The addresses in these ranges that nodes use to reach pods.</param>
internal sealed record ClusterRecords(
    ImmutableArray<ConnectionsResult> Results, ImmutableArray<FailedAgent> FailedAgents, ImmutableArray<Cidr> ClusterCidrs,
    ImmutableHashSet<IpAddress> GatewayAddresses)
{
    /// <summary>The address ranges of Services.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <inheritdoc cref="PolicyTestResult.Departed"/>
    public ImmutableArray<NodeName> RemovedNodes { get; init; } = [];

    /// <summary>The nodes as peers of rules.</summary>
    public ImmutableArray<PeerNode> Nodes { get; init; } = [];

    /// <summary>The nodes' own addresses, which their pods always reach.</summary>
    public ImmutableDictionary<NodeName, ImmutableArray<IpAddress>> NodeAddresses { get; init; } =
        ImmutableDictionary<NodeName, ImmutableArray<IpAddress>>.Empty;
}
