using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary>What <c>fabric check upgrade</c> sends to the new image. It comes from the API server, and from routes that the last release serves.</summary>
/// <param name="Nodes">Each node's pods, proxy and gaps, without requests: those have no counts.</param>
/// <param name="Records">The connections that passed, each counted once.</param>
/// <param name="Gaps">Those that <paramref name="Nodes"/> don't show.</param>
public sealed record UpgradeInput(
    DateTimeOffset At, DateTimeOffset Since, ClusterSnapshot Cluster, ImmutableArray<MemberEntry> Members, ImmutableArray<Cidr> ServiceCidrs,
    ImmutableArray<NodeRequests> Nodes, ImmutableArray<TrafficRecord> Records, ImmutableArray<UpgradeGap> Gaps)
{
    /// <summary>The subcommand of <c>fabric-node</c> that reads it, and prints an <see cref="UpgradeResult"/>.</summary>
    public const string CommandName = "dry-run-policies";

    /// <summary>The nodes share the total, which must fit into this process's memory.</summary>
    private const int MaxRecords = 1_000_000, MinRecordsPerNode = 200;

    /// <exception cref="CommandException">The agent does not answer.</exception>
    /// <exception cref="KubernetesException">The API does not respond or rejects a request.</exception>
    public static async Task<UpgradeInput> ReadAsync(
        IKubernetesReader api, AgentClient agent, MembersResult members, DateTimeOffset since, CancellationToken cancellationToken)
    {
        var names = NodeQuery.ActiveNodes(members);
        var limit = Math.Clamp(MaxRecords / names.Length, MinRecordsPerNode, TrafficQuery.MaxLimit);
        var traffic = await ClusterTraffic.QueryAsync(agent, null, new TrafficQuery(since, null, TrafficFilter.All) { Limit = limit }, cancellationToken);
        var unresponsive = traffic.Unresponsive.ToDictionary(node => node.Node, node => node.Error);
        var nodes = await NodeQuery.ForEachAsync(names.Union(unresponsive.Keys), DescribeAsync, cancellationToken);
        var gaps = traffic.Omitted == 0 ? traffic.Gaps : traffic.Gaps.Add($"{traffic.Omitted} smaller flows are beyond the limit of {limit} for each node");
        return new UpgradeInput(members.At, since, await ClusterSnapshot.ReadAsync(api, cancellationToken), members.Members,
            [.. nodes.SelectMany(node => node.ServiceCidrs).Distinct()], [.. nodes.Select(node => node.Records)], PassedRecordsOf(traffic),
            [.. gaps.Select(gap => new UpgradeGap(null, gap))]);

        async Task<(NodeRequests Records, ImmutableArray<Cidr> ServiceCidrs)> DescribeAsync(NodeName node)
        {
            if (unresponsive.TryGetValue(node, out var error))
                return (NodeRequests.None(node, members.At, error), []);
            try
            {
                var withoutRequests = new RequestQuery(since, [], Limit: 0).ToPath();
                var (_, records) = await agent.GetAsync(PathAt(node, withoutRequests), RequestJson.Default.NodeRequests, cancellationToken);
                var (_, lastDay) = await agent.GetAsync(
                    PathAt(node, $"{PolicyPaths.Connections}?most=0"), PolicyResultJson.Default.ConnectionsResult, cancellationToken);
                return (records with { Pods = lastDay.Pods, Omitted = 0 }, lastDay.ServiceCidrs ?? []);
            }
            catch (CommandException e)
            {
                return (NodeRequests.None(node, members.At, e.Message), []);
            }
        }

        // Without remoting, an agent answers only for itself.
        string PathAt(NodeName node, string path) => node == members.Node ? path : AgentClient.ProxyPath(node, path);
    }

    /// <summary>Merging loses the clients behind one gateway address if the server's verdict has changed, so theirs are the entry node's records.</summary>
    internal static ImmutableArray<TrafficRecord> PassedRecordsOf(ClusterTraffic traffic) =>
        [.. traffic.Records.Where(record => !IsMasqueraded(record)).Concat(traffic.Unmerged.Where(IsMasqueraded)).Where(HasPassed)];

    private static bool IsMasqueraded(TrafficRecord record) => record.Flow.TranslatedSource is not null;

    private static bool HasPassed(TrafficRecord record) =>
        record.Flow is { Verdict: not TrafficVerdict.Denied, Lookup: null } && !RequestReader.NeverSucceeded(record);
}
