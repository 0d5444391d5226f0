using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>Reads the state of several nodes, from their agents, the history server's archive or journal files.</summary>
internal sealed class ClusterStateReader<T>(AgentClient agent, string path, JsonTypeInfo<T> json, Func<HistoricalResults, Task<T>> queryJournal)
{
    /// <summary>With more nodes, only those that the archive's index lists for the namespace are queried. The index lags by a few seconds.</summary>
    private const int MaxNodesQueried = 32;

    /// <summary>Whether the state of a node could not be read. That has been reported on standard error.</summary>
    public bool IsIncomplete { get; private set; }

    /// <param name="ns">Null for all namespaces.</param>
    /// <param name="onlyNodes">Null for all nodes that may have pods of the namespace.</param>
    /// <param name="at">Null for the present.</param>
    public async Task<List<(NodeName Node, T Result)>> ReadAsync(string? ns, NodeName[]? onlyNodes, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        using var history = await ClusterHistory.OpenAsync(agent, new HistoryRange(at ?? DateTimeOffset.UtcNow, at), cancellationToken);
        var nodes = onlyNodes ?? await history.ListNodesAsync();
        if (nodes.Length > MaxNodesQueried && ns is not null
            && await history.SearchAsync(archive => archive.FindPodsAsync(ns, "", isPrefix: true, cancellationToken)) is [_, ..] indexed)
            nodes = [.. nodes.Intersect(indexed)];
        var results = await NodeQuery.ForEachAsync(nodes, node => ReadNodeAsync(history, node, at, cancellationToken), cancellationToken);
        FetchedJournals.ReportGaps(history.Gaps);
        return [.. nodes.Zip(results).Where(read => read.Second is not null).Select(read => (read.First, read.Second!))];
    }

    /// <param name="at">Null for the end of each journal.</param>
    public async Task<List<(NodeName Node, T Result)>> ReadJournalsAsync(string[] paths, EventBound? at, CancellationToken cancellationToken)
    {
        await using var journals = await JournalSet.OpenAsync(paths, cancellationToken);
        await journals.LoadStateAtAsync(at, cancellationToken);
        var results = new List<(NodeName Node, T Result)>();
        foreach (var (node, journal) in journals.Nodes.Zip(journals.Histories))
            results.Add((node.Name, await queryJournal(await HistoricalResults.CreateAsync(journal, at, cancellationToken))));
        return results;
    }

    private async Task<T?> ReadNodeAsync(ClusterHistory history, NodeName node, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        try
        {
            if (at is not null && await history.RestoreAsync(node) is { } restored)
            {
                FetchedJournals.ReportGaps(restored.JournalGaps, node);
                return await ReadJournalAsync(restored.Journal);
            }

            try
            {
                var request = at is { } time ? $"{path}?at={Rfc3339TimeConverter.Text(time)}" : path;
                var pathOnNode = node == history.Members.Node ? request : AgentClient.ProxyPath(node, request);
                return (await agent.GetAsync(pathOnNode, json, cancellationToken)).Answer;
            }
            catch (CommandException e) when (e.ExitCode == ExitCode.Usage && at is not null)
            {
                // Not every route answers for a past time.
                if (await FetchedJournals.TryFetchAsync(agent, node, null, cancellationToken) is { } fetched)
                    return await ReadJournalAsync(fetched);
                IsIncomplete = true;
                return default;
            }
        }
        catch (CommandException e)
        {
            IsIncomplete = true;
            ProgressLine.WriteMessage($"fabric: node {node} is missing in this answer: {e.Message}");
            return default;
        }

        async Task<T> ReadJournalAsync(string file)
        {
            await using var journal = await NodeHistory.OpenAsync(file, cancellationToken);
            return await queryJournal(await HistoricalResults.CreateAsync(journal, new EventBound(null, at), cancellationToken));
        }
    }
}
