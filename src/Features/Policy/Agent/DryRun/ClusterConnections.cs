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
    private const int Parallel = 16;

    /// <summary>The limit for all nodes together, about 50 MB.</summary>
    private const int MaxConnections = 200_000;

    /// <summary>A request must fit into one message. With more selectors it is simpler to request everything.</summary>
    private const int MaxSelectors = 200;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <param name="of">The pods whose connections are requested; empty for all pods.</param>
    public Task<ConnectionsAnswer> ReadOwnAsync(ImmutableArray<PodScope> of, int most, CancellationToken cancellationToken) => loop.RunAsync(async () =>
    {
        var answer = recorder is null
            ? new ConnectionsAnswer(time.GetUtcNow(), node, null, "its agent keeps no flow records: start it with --flow-records on", 0, [], [])
            : await recorder.ReadConnectionsAsync(PodsIn(of), most, cancellationToken);
        return answer with { ServiceCidrs = state().Bridge.Configured?.ServiceCidrs };
    });

    public async Task<ClusterRecords> ReadAllAsync(ImmutableArray<PodScope> of, CancellationToken cancellationToken)
    {
        var (facts, now, isWanted) = await loop.RunAsync(() => Task.FromResult((cluster(), state(), PodsIn(of))));
        var bridge = now.Bridge.Configured;
        // Pods keep running while their node's agent is stopped, so such a node must be reported.
        var others = facts.Members.Where(m => !m.IsFormer && m.Node != node && m.State != MemberState.Removed).ToArray();
        var most = Math.Max(100, MaxConnections / (others.Length + 1));
        var query = string.Create(CultureInfo.InvariantCulture, $"{PolicyPaths.Connections}?most={most}")
            + (of.Length > MaxSelectors ? "" : string.Concat(of.Select(scope => $"&of={Uri.EscapeDataString($"{scope}")}")));
        using var slots = new SemaphoreSlim(Parallel);
        var requests = others.Select(AskAsync).ToArray();
        var answers = new List<ConnectionsAnswer> { await ReadOwnAsync(of, most, cancellationToken) };
        var failed = new List<FailedAgent>();
        foreach (var (answer, fault) in await Task.WhenAll(requests))
        {
            if (answer is not null)
                answers.Add(answer);
            else
                failed.Add(fault!);
        }
        if (archive is not null)
            answers.AddRange(await archive.ReadAsync(answers.Select(a => a.Node).ToHashSet(), isWanted, most, cancellationToken));
        failed.AddRange(answers.Where(a => a.Fault is not null).Select(a => new FailedAgent(a.Node, a.Fault!)));
        var blocks = facts.Members.SelectMany(m => m.PodCidrs).Concat(bridge?.PodCidrs ?? []);
        return new ClusterRecords([.. answers], [.. failed.OrderBy(s => s.Node)], bridge?.ClusterCidrs ?? [],
            [.. blocks.SelectMany(c => new[] { GatewayEndpoint.GatewayOf(c), GatewayEndpoint.IdentityOf(c) })])
        {
            ServiceCidrs = bridge?.ServiceCidrs ?? [],
            Nodes = PeerNodes.Of(now),
            Departed =
            [
                .. facts.Members.Where(m => m.IsFormer && time.GetUtcNow() - m.Since < ConnectionsAnswer.Period).Select(m => m.Node)
                    .Except(answers.Where(a => a.Fault is null).Select(a => a.Node)).Except(others.Select(m => m.Node).Append(node)).Order(),
            ],
            Vteps = others.DistinctBy(m => m.Node).ToImmutableDictionary(m => m.Node, m => m.UnderlayAddresses).Add(node, OwnAddresses.Of(bridge)),
        };

        async Task<(ConnectionsAnswer? Answer, FailedAgent? Fault)> AskAsync(MemberView other)
        {
            await slots.WaitAsync(cancellationToken);
            using var timeout = new CancellationTokenSource(RequestTimeout);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            try
            {
                return (await AskOneAsync(other, query, ended.Token), null);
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

    /// <summary>Call this on the event loop. The result, which is null for all pods, can be called on any thread.</summary>
    private Func<RecordedPod, bool>? PodsIn(ImmutableArray<PodScope> scopes)
    {
        var namespaces = policies.Followed?.Namespaces;
        return scopes.IsEmpty ? null : pod =>
            scopes.Any(scope => scope.Matches(pod.Namespace, NamespaceLabels.Of(pod.Namespace, namespaces?.GetValueOrDefault(pod.Namespace)), pod.Labels));
    }

    private async Task<ConnectionsAnswer> AskOneAsync(MemberView other, string query, CancellationToken cancellationToken)
    {
        if (remoting is null)
            throw new IOException("other nodes can't be queried through this agent: it runs with --remoting-address off");
        var status = 0;
        using var body = new MemoryStream();
        IpAddress? underlay = other.UnderlayAddresses.IsEmpty ? null : other.UnderlayAddresses[0];
        await remoting.AskAsync(other.Node, underlay?.ToNet(), query, s => status = s, body, cancellationToken);
        body.Position = 0;
        return status switch
        {
            200 => JsonSerializer.Deserialize(body, PolicyAnswerJson.Default.ConnectionsAnswer) ?? throw new JsonException("the answer is empty"),
            // Its release does not have this route.
            404 => throw new IOException($"its agent records no connections: it has version {other.Version}"),
            _ => throw new IOException(JsonSerializer.Deserialize(body, AdminJson.Default.AdminError)?.Error),
        };
    }
}

/// <summary>The connection records of all nodes.</summary>
/// <param name="Silent">The nodes whose records are missing or incomplete.</param>
/// <param name="ClusterCidrs">The address ranges of pods.</param>
/// <param name="OfNodes">The addresses in these ranges that nodes use to reach pods.</param>
internal sealed record ClusterRecords(
    ImmutableArray<ConnectionsAnswer> Answers, ImmutableArray<FailedAgent> Silent, ImmutableArray<Cidr> ClusterCidrs, ImmutableHashSet<IpAddress> OfNodes)
{
    /// <summary>The address ranges of Services.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <inheritdoc cref="PolicyTestAnswer.Departed"/>
    public ImmutableArray<NodeName> Departed { get; init; } = [];

    /// <summary>The nodes as peers of rules.</summary>
    public ImmutableArray<PeerNode> Nodes { get; init; } = [];

    /// <summary>The nodes' own addresses, which their pods always reach.</summary>
    public ImmutableDictionary<NodeName, ImmutableArray<IpAddress>> Vteps { get; init; } = ImmutableDictionary<NodeName, ImmutableArray<IpAddress>>.Empty;
}
