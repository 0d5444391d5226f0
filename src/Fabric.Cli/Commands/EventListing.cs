using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints events from an agent, from journal files, or from the cluster's archive of journals.</summary>
internal sealed class EventListing(
    CommonOptions common, HistoryOptions options, ParseResult parsed, TextOutput output, DateTimeOffset now, CancellationToken cancellationToken)
{
    /// <summary>How many events were printed.</summary>
    public int Count { get; private set; }

    /// <summary>Prints the events of several pods, each from its node.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> ShowAsync(EventQuery query, ImmutableArray<NamedInstance> pods)
    {
        var journals = parsed.GetValue(options.Journals) is [_, ..] given ? given
            : await IsAgentDownAsync() ? options.GetPathsOrDefault(parsed)
            : null;
        if (journals is null)
            return await QueryNodesAsync(query, [.. pods.Where(pod => pod.Node is not null).Select(pod => (pod.Node!.Value, pod.Pod))]);
        var queries = pods.Select(pod => query with { Pod = pod.Pod }).Distinct();
        var sources = journals.SelectMany(_ => queries, (journal, ofPod) => JournalFile.ReadAsync(journal, ofPod, cancellationToken));
        await WriteAsync([.. sources], query, journals.Length);
        return ExitCode.Ok;
    }

    /// <returns>The exit code.</returns>
    public async Task<int> ShowAsync(EventQuery query)
    {
        if (parsed.GetValue(options.Journals) is { Length: > 0 } journals)
        {
            if (query.Follow)
                throw new CommandException(ExitCode.Usage, "--follow needs the agent: it can't follow a journal file");
            await PrintJournalsAsync(journals, query);
            return ExitCode.Ok;
        }
        if (parsed.GetValue(common.AllNodes))
            return await QueryNodesAsync(query, null);
        using var localAgent = common.Connect(parsed);
        var node = await FindNodeAsync(localAgent, query);
        if (node is { } other && !query.Follow && await TryReadArchiveAsync(localAgent, other, query))
            return ExitCode.Ok;
        using var remote = node is null ? null : new AgentClient(parsed.GetValue(common.AdminSocket)!, node);
        var agent = remote ?? localAgent;
        await using var response = agent.GetLinesAsync(AdminPaths.Events + EventQueryText.Format(query), cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        bool hasLine;
        try
        {
            hasLine = await response.MoveNextAsync();
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Unreachable && !query.Follow && options.GetPathsOrDefault(parsed).All(File.Exists))
        {
            var local = options.GetPathsOrDefault(parsed);
            ProgressLine.WriteMessage($"fabric: {e.Message.Split('\n')[0]}; reading {string.Join(", ", local)} instead");
            await PrintJournalsAsync(local, query);
            return ExitCode.Ok;
        }
        var printer = CreatePrinter(hasNodes: false);
        for (; hasLine; hasLine = await response.MoveNextAsync())
        {
            Count++;
            if (common.IsJson(parsed))
                output.Write($"{response.Current}\n");
            else
                printer.Write(AgentClient.Deserialize(response.Current, AdminJson.Default.EventEntry));
            if (query.Follow)
                await output.FlushAsync(cancellationToken);
        }
        return ExitCode.Ok;
    }

    /// <summary>Finds the remote node that has the pod, container or request; null to query the local node.</summary>
    private async Task<NodeName?> FindNodeAsync(AgentClient agent, EventQuery query)
    {
        var subject = query.Correlation is { } request ? QuerySubject.Of(request)
            : (query.Pod ?? query.Container) is { } name ? QuerySubject.Of(name)
            : null;
        return subject is null ? null : await subject.FindNodeAsync(agent, cancellationToken);
    }

    private static HistoryRange RangeOf(EventQuery query) => new(query.Since?.Time, query.Until?.Time);

    private IAsyncEnumerable<EventEntry> EventsOf(RestoredNode restored, EventQuery query)
    {
        FetchedJournals.ReportGaps(restored.Gaps, restored.Node);
        return restored.Periods.ToAsyncEnumerable().SelectMany(period => JournalFile.ReadAsync(period.Journal, query, cancellationToken));
    }

    /// <summary>Prints a node's events from the history server's archive of journals.</summary>
    /// <returns>False if the caller should query the node's agent instead.</returns>
    private async Task<bool> TryReadArchiveAsync(AgentClient agent, NodeName node, EventQuery query)
    {
        using var history = await ClusterHistory.OpenAsync(agent, RangeOf(query), cancellationToken);
        if (await history.RestoreAsync(node) is not { } restored)
            return false;
        await WriteAsync([EventsOf(restored, query)], query, nodeCount: 1);
        return true;
    }

    private async Task<bool> IsAgentDownAsync()
    {
        try
        {
            using var agent = common.Connect(parsed, allowAllNodes: true);
            await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            return false;
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Unreachable)
        {
            return true;
        }
    }

    /// <summary>Merges the events of several nodes. Agents that don't respond are reported and skipped.</summary>
    /// <param name="pods">The pods to query, with their nodes; null sends the query to all nodes.</param>
    private async Task<int> QueryNodesAsync(EventQuery query, (NodeName Node, string? Pod)[]? pods)
    {
        if (query.Follow)
            throw new CommandException(ExitCode.Usage, "--follow supports only one node: omit --all-nodes");
        using var agent = common.Connect(parsed, allowAllNodes: true);
        var unreachable = new List<(NodeName Node, string Fault)>();
        using var history = await ClusterHistory.OpenAsync(agent, RangeOf(query), cancellationToken);
        pods ??= [.. (await history.ListNodesAsync()).Select(node => (node, query.Pod))];
        var nodes = pods.Select(pod => pod.Node).Distinct().ToArray();
        var restored = await NodeQuery.ForEachAsync(nodes, history.RestoreAsync, cancellationToken);
        FetchedJournals.ReportGaps(history.Gaps);
        var events =
            from source in nodes.Zip(restored, (node, copy) => (Node: node, Archived: copy))
            join pod in pods on source.Node equals pod.Node
            let ofPod = query with { Pod = pod.Pod }
            select source.Archived is { } archived
                ? EventsOf(archived, ofPod).Select(entry => entry with { Node = source.Node })
                : EventsOfAsync(source.Node, ofPod);
        await WriteAsync([.. events], query, nodes.Length);
        await output.FlushAsync(cancellationToken);
        foreach (var (node, fault) in unreachable.DistinctBy(failure => failure.Node))
            await NodeQuery.ReportNoResponseAsync(common, parsed, node, fault, cancellationToken);
        return unreachable.Count == 0 ? ExitCode.Ok : ExitCode.Unreachable;

        async IAsyncEnumerable<EventEntry> EventsOfAsync(NodeName node, EventQuery ofNode)
        {
            // Without remoting, an agent answers only for itself.
            var path = node == history.Members.Node ? AdminPaths.Events : AgentClient.ProxyPath(node, AdminPaths.Events);
            await using var lines = agent.GetLinesAsync(path + EventQueryText.Format(ofNode), cancellationToken).GetAsyncEnumerator(cancellationToken);
            while (true)
            {
                try
                {
                    if (!await lines.MoveNextAsync())
                        yield break;
                }
                catch (CommandException e)
                {
                    unreachable.Add((node, e.Message));
                    yield break;
                }
                yield return AgentClient.Deserialize(lines.Current, AdminJson.Default.EventEntry) with { Node = node };
            }
        }
    }

    private Task PrintJournalsAsync(string[] journals, EventQuery query) =>
        WriteAsync([.. journals.Select(j => JournalFile.ReadAsync(j, query, cancellationToken))], query, journals.Length);

    /// <param name="sources">The events of each node or pod.</param>
    private async Task WriteAsync(IAsyncEnumerable<EventEntry>[] sources, EventQuery query, int nodeCount)
    {
        if (nodeCount > 1 && (query.Since?.Ordering ?? query.Until?.Ordering) is not null)
            throw new CommandException(ExitCode.Usage, "event numbers differ between journals: with several journals, give --since and --until as times");
        var printer = CreatePrinter(nodeCount > 1);
        var events = MergedEvents.MergeAsync(sources, query.Limit, cancellationToken);
        await foreach (var entry in events)
        {
            Count++;
            if (common.IsJson(parsed))
                output.Write($"{JsonSerializer.Serialize(entry, AdminJson.Default.EventEntry)}\n");
            else
                printer.Write(entry);
        }
    }

    private EventPrinter CreatePrinter(bool hasNodes) =>
        new(output, parsed.GetValue(common.Verbose), hasNodes, now);
}
