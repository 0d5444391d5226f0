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

/// <summary>Asks all agents for the connections that they have recorded. Any thread.</summary>
/// <param name="recorder">Null if flow records are off.</param>
/// <param name="remoting">Null: other agents can't be asked.</param>
internal sealed class ClusterConnections(
    NodeName node, EventLoop loop, PolicyFollower policies, Func<NodeState> state, Func<ClusterStatus> cluster, TimeProvider time,
    IConnectionRecords? recorder = null, AgentRemoting? remoting = null)
{
    /// <summary>Questions that are on their way at the same time.</summary>
    private const int Parallel = 16;

    /// <summary>Of all nodes together, about 50 MB.</summary>
    private const int MaxConnections = 200_000;

    /// <summary>A question is one message. With more selectors it is simpler to ask for everything.</summary>
    private const int MaxSelectors = 200;

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(30);

    /// <param name="of">Whose connections are wanted; empty: those of all pods.</param>
    public Task<ConnectionsAnswer> ReadOwnAsync(ImmutableArray<PodScope> of, int most, CancellationToken cancellationToken) => loop.RunAsync(() =>
    {
        var namespaces = policies.Followed?.Namespaces;
        return recorder?.ReadConnectionsAsync(of.IsEmpty ? null : IsWanted, most, cancellationToken) ?? Task.FromResult(
            new ConnectionsAnswer(time.GetUtcNow(), node, null, "its agent keeps no flow records: start it with --flow-records on", 0, [], []));

        bool IsWanted(RecordedPod pod) =>
            of.Any(scope => scope.Matches(pod.Namespace, NamespaceLabels.Of(pod.Namespace, namespaces?.GetValueOrDefault(pod.Namespace)), pod.Labels));
    });

    public async Task<ClusterRecords> ReadAllAsync(ImmutableArray<PodScope> of, CancellationToken cancellationToken)
    {
        var (facts, now) = await loop.RunAsync(() => Task.FromResult((cluster(), state())));
        var bridge = now.Bridge.Configured;
        // Pods go on while their node's agent is stopped, and then it has to be named.
        var others = facts.Members.Where(m => !m.IsFormer && m.Node != node && m.State != MemberState.Removed).ToArray();
        var most = Math.Max(100, MaxConnections / (others.Length + 1));
        var question = string.Create(CultureInfo.InvariantCulture, $"{PolicyPaths.Connections}?most={most}")
            + (of.Length > MaxSelectors ? "" : string.Concat(of.Select(scope => $"&of={Uri.EscapeDataString($"{scope}")}")));
        using var places = new SemaphoreSlim(Parallel);
        var asked = others.Select(AskAsync).ToArray();
        var answers = new List<ConnectionsAnswer> { await ReadOwnAsync(of, most, cancellationToken) };
        var silent = new List<SilentAgent>();
        foreach (var (answer, fault) in await Task.WhenAll(asked))
        {
            if (answer is not null)
                answers.Add(answer);
            else
                silent.Add(fault!);
        }
        silent.AddRange(answers.Where(a => a.Fault is not null).Select(a => new SilentAgent(a.Node, a.Fault!)));
        var blocks = facts.Members.SelectMany(m => m.PodCidrs).Concat(bridge?.PodCidrs ?? []);
        return new ClusterRecords([.. answers], [.. silent.OrderBy(s => s.Node)], bridge?.ClusterCidrs ?? [],
            [.. blocks.SelectMany(c => new[] { GatewayEndpoint.GatewayOf(c), GatewayEndpoint.IdentityOf(c) })])
        {
            ServiceCidrs = bridge?.ServiceCidrs ?? [],
            Nodes = PeerNodes.Of(now),
            Vteps = others.DistinctBy(m => m.Node).ToImmutableDictionary(m => m.Node, m => m.UnderlayAddresses).Add(node, OwnAddresses.Of(bridge)),
        };

        async Task<(ConnectionsAnswer? Answer, SilentAgent? Fault)> AskAsync(MemberView other)
        {
            await places.WaitAsync(cancellationToken);
            using var timeout = new CancellationTokenSource(Within);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            try
            {
                return (await AskOneAsync(other, question, ended.Token), null);
            }
            catch (Exception e) when (e is IOException or JsonException)
            {
                return (null, new SilentAgent(other.Node, e.Message));
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return (null, new SilentAgent(other.Node, $"its agent did not answer within {Within.TotalSeconds:0} s"));
            }
            finally
            {
                places.Release();
            }
        }
    }

    private async Task<ConnectionsAnswer> AskOneAsync(MemberView other, string question, CancellationToken cancellationToken)
    {
        if (remoting is null)
            throw new IOException("other nodes can't be asked through this agent: it runs with --remoting-address off");
        var status = 0;
        using var body = new MemoryStream();
        IpAddress? underlay = other.UnderlayAddresses.IsEmpty ? null : other.UnderlayAddresses[0];
        await remoting.AskAsync(other.Node, underlay?.ToNet(), question, s => status = s, body, cancellationToken);
        body.Position = 0;
        return status switch
        {
            200 => JsonSerializer.Deserialize(body, PolicyAnswerJson.Default.ConnectionsAnswer) ?? throw new JsonException("the answer is empty"),
            // Its release has no such question.
            404 => throw new IOException($"its agent records no connections: it has version {other.Version}"),
            _ => throw new IOException(JsonSerializer.Deserialize(body, AdminJson.Default.AdminError)?.Error),
        };
    }
}

/// <summary>What all nodes have seen.</summary>
/// <param name="Silent">Those that are missing, or have not seen everything.</param>
/// <param name="ClusterCidrs">The addresses of pods.</param>
/// <param name="OfNodes">Those of them with which nodes speak to pods.</param>
internal sealed record ClusterRecords(
    ImmutableArray<ConnectionsAnswer> Answers, ImmutableArray<SilentAgent> Silent, ImmutableArray<Cidr> ClusterCidrs, ImmutableHashSet<IpAddress> OfNodes)
{
    /// <summary>Services have their addresses here.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <summary>The nodes as rules mean them.</summary>
    public ImmutableArray<PeerNode> Nodes { get; init; } = [];

    /// <summary>The nodes' own addresses, which their pods always reach.</summary>
    public ImmutableDictionary<NodeName, ImmutableArray<IpAddress>> Vteps { get; init; } = ImmutableDictionary<NodeName, ImmutableArray<IpAddress>>.Empty;
}
