using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>The flow records of several nodes, merged and filtered.</summary>
/// <param name="Records">Oldest first.</param>
/// <param name="Omitted">The number of flows omitted because of the nodes' limits; some of them may match the filter.</param>
/// <param name="Losses">The time ranges in which a node's records are incomplete or estimated.</param>
/// <param name="Unresponsive">The nodes whose records are missing.</param>
internal sealed record ClusterTraffic(
    ImmutableArray<TrafficRecord> Records, int Omitted, ImmutableArray<TrafficLoss> Losses, ImmutableArray<UnresponsiveNode> Unresponsive)
{
    public ImmutableArray<(NodeName Node, DeniedMinute Minute)> Denials { get; private init; } = [];

    /// <summary>The gaps in the history of stopped, deleted and reinstalled nodes.</summary>
    public ImmutableArray<string> Gaps { get; private init; } = [];

    /// <summary>Each node's own records, before they were merged and filtered.</summary>
    public IEnumerable<TrafficRecord> Unmerged { get; private init; } = [];

    /// <summary>How many nodes have answered.</summary>
    public int RespondingNodes { get; private init; }

    public static ClusterTraffic Of(IReadOnlyCollection<TrafficResult> responses, IEnumerable<UnresponsiveNode> unresponsive, TrafficFilter filter) => new(
        [.. TrafficMerge.Merge(TrafficEndpointCorrector.Correct([.. responses.SelectMany(a => a.Records)])).Where(filter.Matches)],
        responses.Sum(a => a.Omitted),
        [.. responses.SelectMany(a => a.Losses)], [.. unresponsive])
    {
        Denials = [.. responses.SelectMany(a => a.Denials.Select(minute => (a.Node, minute)))],
        RespondingNodes = responses.Count,
        Unmerged = responses.SelectMany(a => a.Records),
    };

    /// <summary>Queries the records that a namespace-scoped user (a team) may see, or all records if the team is null.</summary>
    /// <inheritdoc cref="QueryAsync"/>
    public static async Task<ClusterTraffic> QueryForTeamAsync(
        TeamScope? team, AgentClient agent, NodeName? onlyNode, TrafficQuery query, CancellationToken cancellationToken, bool isLive = false)
    {
        if (team is null)
            return await QueryAsync(agent, onlyNode, query, cancellationToken, isLive);
        // Whether a filter matches must not depend on hidden fields, so it applies to the team's own records.
        var namespaceQuery = query with
        {
            Since = team.ClampStart(query.Since, query.Until ?? DateTimeOffset.UtcNow),
            Filter = new TrafficFilter { Namespace = team.Namespace, Protocol = query.Filter.Protocol, Port = query.Filter.Port },
        };
        var all = await QueryAsync(agent, onlyNode, namespaceQuery, cancellationToken, isLive);
        var records = new TeamFlows(team).Restrict(all.Records).Where((query.Filter with { Namespace = null }).Matches);
        // A namespace that was restored from a backup is younger than its users think.
        var gaps = isLive || namespaceQuery.Since == query.Since ? all.Gaps
            : all.Gaps.Add($"namespace {team.Namespace} was created at {Rfc3339TimeConverter.Text(team.Since)}: only administrators can see earlier records");
        return new ClusterTraffic([.. records], all.Omitted, all.Losses, all.Unresponsive) { Gaps = gaps, RespondingNodes = all.RespondingNodes };
    }

    /// <summary>Queries all nodes, or the named one, through an agent.</summary>
    /// <param name="isLive">Whether only new traffic is wanted, which only running agents have.</param>
    /// <exception cref="CommandException">The agent does not answer, or no node does.</exception>
    public static async Task<ClusterTraffic> QueryAsync(
        AgentClient agent, NodeName? onlyNode, TrafficQuery query, CancellationToken cancellationToken, bool isLive = false)
    {
        var range = new HistoryRange(query.Since, query.Until, TrafficFile.Name) { UsesArchive = !isLive };
        using var history = await ClusterHistory.OpenAsync(agent, range, cancellationToken);
        var nodes = onlyNode is { } named ? [named] : isLive ? NodeQuery.ActiveNodes(history.Members) : await history.ListNodesAsync();
        var results = await NodeQuery.ForEachAsync(nodes.OrderBy(node => node != history.Members.Node), QueryNodeAsync, cancellationToken);
        var unresponsive = results.Select(result => result.Unresponsive).OfType<UnresponsiveNode>().ToList();
        return results.Select(result => result.Traffic).OfType<TrafficResult>().ToList() is [_, ..] responses
            ? Of(responses, unresponsive, query.Filter) with { Gaps = [.. history.Gaps.Select(gap => gap.Text), .. results.SelectMany(result => result.Gaps)] }
            : throw new CommandException(ExitCode.Unreachable, $"no flow records of node {unresponsive[0].Node}: {unresponsive[0].Error}");

        async Task<(TrafficResult? Traffic, UnresponsiveNode? Unresponsive, IEnumerable<string> Gaps)> QueryNodeAsync(NodeName node)
        {
            // Without remoting, an agent answers only for itself.
            var isLocal = node == history.Members.Node;
            try
            {
                if (ReadRestored(await history.RestoreAsync(node)) is { } archived)
                    return archived;
                var path = isLocal ? query.ToPath() : AgentClient.ProxyPath(node, query.ToPath());
                return ((await agent.GetAsync(path, TrafficJson.Default.TrafficResult, cancellationToken)).Answer, null, []);
            }
            catch (CommandException e) when (!isLocal || e.ExitCode != ExitCode.Usage)
            {
                return ReadRestored(await history.RestoreAfterFailureAsync(node)) ?? (null, new UnresponsiveNode(node, e.Message), []);
            }
        }

        (TrafficResult?, UnresponsiveNode?, IEnumerable<string>)? ReadRestored(RestoredNode? restored) =>
            restored is { Node: var node } && TrafficFile.PathForJournal(restored.Journal) is var file && File.Exists(file)
                ? (TrafficReader.Read(file, node, query, cancellationToken), null, restored.Gaps.Select(gap => $"node {node}: {gap}"))
                : null;
    }

    /// <summary>Reads the files of flow records beside journals. A node without one is skipped.</summary>
    public static ClusterTraffic Read(IEnumerable<(NodeName Node, string Journal)> nodes, TrafficQuery query, CancellationToken cancellationToken)
    {
        var (responses, unresponsive) = (new List<TrafficResult>(), new List<UnresponsiveNode>());
        foreach (var fileNodes in nodes.GroupBy(n => TrafficFile.PathForJournal(n.Journal), n => n.Node).Where(file => File.Exists(file.Key)))
        {
            try
            {
                if (fileNodes.Count() == 1)
                    responses.Add(TrafficReader.Read(fileNodes.Key, fileNodes.First(), query, cancellationToken));
                else
                    unresponsive.AddRange(
                        fileNodes.Select(node => new UnresponsiveNode(node, $"{fileNodes.Key} matches several journals: use one directory per node")));
            }
            catch (JournalException e)
            {
                unresponsive.Add(new UnresponsiveNode(fileNodes.First(), e.Message));
            }
        }
        return Of(responses, unresponsive, query.Filter);
    }

    /// <summary>Warnings about missing records.</summary>
    public IEnumerable<string> Warnings(Func<DateTimeOffset, string> time) =>
    [
        .. Unresponsive.Select(s => $"the records of node {s.Node} are missing: {s.Error}"),
        .. Gaps,
        .. Losses.Select(loss => $"between {time(loss.First)} and {time(loss.Last)}, {loss.Description}"),
        .. Omitted > 0 ? [$"{Omitted} smaller flows were not read: choose a shorter time or a narrower filter"] : Array.Empty<string>(),
    ];
}

/// <summary>The JSON of <c>fabric observe --top</c>.</summary>
/// <param name="Omitted">The number of flows omitted because of the nodes' limits.</param>
/// <param name="Unresponsive">The nodes that did not respond.</param>
internal sealed record TopTalkers(ImmutableArray<TrafficSummary> Top, [property: JsonPropertyName("leftOut")] int Omitted,
    ImmutableArray<TrafficLoss> Losses, [property: JsonPropertyName("silent")] ImmutableArray<UnresponsiveNode> Unresponsive);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(TopTalkers))]
internal sealed partial class TopTalkersJson : JsonSerializerContext;
