using System.Collections.Concurrent;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.DomainNames.Agent;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.WhatIf.Agent;

/// <summary>Queries all agents for their recorded requests. Can be called on any thread.</summary>
/// <param name="traffic">Null if flow records are off.</param>
/// <param name="remoting">Null if other agents can't be queried.</param>
internal sealed class RecordCollector(
    NodeOptions options, EventLoop loop, NodeProjection projection, ClusterLink cluster, TimeProvider time, ITrafficFile? traffic = null,
    AgentRemoting? remoting = null, IArchivedRequests? archive = null) : IClusterRecords
{
    private const int MaxConcurrency = 32;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    private readonly DateTimeOffset _started = time.GetUtcNow();

    private NodeName Node => options.NodeName;

    public Task<ClusterLayout> ReadLayoutAsync() => loop.RunAsync(() =>
    {
        var (nodeState, bridge) = (projection.State, projection.State.Bridge.Configured);
        var others = cluster.Read().Members.Where(member => !member.IsFormer && member.Node != Node)
            .Select(member => new NodeLayout(member.Node.Value, member.UnderlayAddresses, member.PodCidrs));
        var own = new NodeLayout(Node.Value, [.. bridge?.Vteps ?? [], .. bridge?.NodeAddresses ?? []], bridge?.PodCidrs ?? []);
        return Task.FromResult(new ClusterLayout(bridge?.ClusterCidrs ?? [], options.NoMasqueradeCidrs, [own, .. others], PeerNodes.Of(nodeState))
        {
            PolicyBudget = options.Policy.NamespaceBudget, ListsExceptions = projection.Journal.Level >= PolicyFeature.ExceptionLevel,
        });
    });

    public async Task<NodeRequests> ReadLocalAsync(RequestQuery query, CancellationToken cancellationToken)
    {
        if (traffic is null)
            return NodeRequests.None(Node, time.GetUtcNow(), "its agent keeps no flow records: start it with --flow-records on");
        var (live, proxy) = await loop.RunAsync(async () => (await traffic.CaptureAsync(cancellationToken), projection.State.ProxyScope));
        try
        {
            var requests = await Task.Run(
                () => RequestReader.Read(live.Path, Node, query, time.GetUtcNow(), live.IsOpen, live.Dns, cancellationToken), cancellationToken);
            return requests with { Fault = live.Fault, Proxy = proxy, AllAnswersSince = options.Dns.RecordsAll ? _started : null };
        }
        catch (JournalException e)
        {
            traffic.Report(e);
            return NodeRequests.None(Node, time.GetUtcNow(), live.Fault ?? e.Message);
        }
    }

    public async Task<ClusterRecords> ReadAsync(RequestQuery query, CancellationToken cancellationToken)
    {
        var (members, proxy) = await loop.RunAsync(() => Task.FromResult((cluster.Read().Members, projection.State.ProxyScope)));
        // Pods keep running while their node's agent is stopped, so such a node must be reported.
        var others = members.Where(member => !member.IsFormer && member.Node != Node && member.State != MemberState.Removed).ToArray();
        var (byName, responding) = (others.ToDictionary(other => other.Node), new ConcurrentBag<NodeName> { Node });
        using var slots = new SemaphoreSlim(MaxConcurrency);
        var nodes = await RequestBudget.ReadAsync([Node, .. byName.Keys], (node, limit) => node == Node
            ? ReadLocalAsync(query with { Limit = limit }, cancellationToken) : TryQueryAsync(byName[node], query with { Limit = limit }));
        var archiveQuery = query with { Limit = RequestBudget.ShareOf(nodes.Count) };
        foreach (var archived in archive is null ? [] : await archive.ReadAsync(responding.ToHashSet(), archiveQuery, cancellationToken))
        {
            // A silent node's pods may still make connections, so it keeps its fault.
            nodes[archived.Node] = archived with { Fault = nodes.GetValueOrDefault(archived.Node)?.Fault ?? archived.Fault, Proxy = proxy };
        }
        var departed = members.Where(member => (member.IsFormer || member.State == MemberState.Removed) && member.Since > query.Since)
            .Select(member => member.Node).Except(others.Select(member => member.Node).Append(Node))
            .Where(node => nodes.GetValueOrDefault(node) is not { Fault: null });
        return new ClusterRecords([.. nodes.Values.OrderBy(node => node.Node)], [.. departed.Order()]);

        async Task<NodeRequests> TryQueryAsync(MemberView other, RequestQuery limited)
        {
            await slots.WaitAsync(cancellationToken);
            using var timeout = new CancellationTokenSource(s_timeout, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            try
            {
                var requests = await QueryAsync(other, limited, linked.Token);
                responding.Add(other.Node);
                return requests;
            }
            catch (Exception e) when (e is IOException or JsonException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
            {
                var fault = e is OperationCanceledException ? $"its agent did not answer within {s_timeout.TotalSeconds:0} s" : e.Message;
                return NodeRequests.None(other.Node, time.GetUtcNow(), fault);
            }
            finally
            {
                slots.Release();
            }
        }
    }

    private async Task<NodeRequests> QueryAsync(MemberView other, RequestQuery query, CancellationToken cancellationToken)
    {
        if (remoting is null)
            throw new IOException("other nodes can't be queried through this agent: it runs with --remoting-address off");
        var status = 0;
        using var body = new MemoryStream();
        IpAddress? underlay = other.UnderlayAddresses.IsEmpty ? null : other.UnderlayAddresses[0];
        await remoting.QueryAsync(other.Node, underlay?.ToIPAddress(), query.ToPath(), code => status = code, body, cancellationToken);
        body.Position = 0;
        return status == 200
            ? JsonSerializer.Deserialize(body, RequestJson.Default.NodeRequests) ?? throw new JsonException("the response is empty")
            : throw new IOException(JsonSerializer.Deserialize(body, AdminJson.Default.AdminError)?.Error);
    }
}
