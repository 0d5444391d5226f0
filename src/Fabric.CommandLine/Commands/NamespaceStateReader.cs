using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>Makes a <see cref="StateCommand{T}"/> show one namespace on all nodes.</summary>
/// <param name="EmptyMessage">Printed if no node has anything to show. "in namespace NAME" follows.</param>
/// <param name="Filter">Reduces a node's result to the part that a team (a namespace-scoped user) may see.</param>
public sealed record NamespaceView<T>(string EmptyMessage, Func<T, TeamScope, T> Filter, Predicate<T> IsEmpty);

/// <summary>Reads the state of the nodes that may have a namespace's pods, from their agents or the history server's archive.</summary>
internal sealed class NamespaceStateReader<T>(AgentClient agent, string path, JsonTypeInfo<T> json, Func<HistoricalResults, Task<T>> queryJournal)
{
    /// <summary>With more nodes, only those that the archive's index lists for the namespace are queried. The index lags by a few seconds.</summary>
    private const int MaxNodesQueried = 32;

    /// <summary>Whether the state of a node could not be read. That has been reported on standard error.</summary>
    public bool IsIncomplete { get; private set; }

    /// <param name="onlyNode">Null for all nodes.</param>
    /// <param name="at">Null for the present.</param>
    public async Task<IEnumerable<(NodeName Node, T Result)>> ReadAsync(string ns, NodeName? onlyNode, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        using var history = await ClusterHistory.OpenAsync(agent, new HistoryRange(at ?? DateTimeOffset.UtcNow, at), cancellationToken);
        var nodes = onlyNode is { } named ? [named] : await history.ListNodesAsync();
        if (nodes.Length > MaxNodesQueried
            && await history.SearchAsync(archive => archive.FindPodsAsync(ns, "", isPrefix: true, cancellationToken)) is [_, ..] indexed)
            nodes = [.. nodes.Intersect(indexed)];
        var results = await NodeQuery.ForEachAsync(nodes, node => ReadNodeAsync(history, node, at, cancellationToken), cancellationToken);
        FetchedJournals.ReportGaps(history.Gaps);
        return nodes.Zip(results).Where(read => read.Second is not null).Select(read => (read.First, read.Second!));
    }

    private async Task<T?> ReadNodeAsync(ClusterHistory history, NodeName node, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        try
        {
            if (at is not null && await history.RestoreAsync(node) is { } restored)
            {
                FetchedJournals.ReportGaps(restored.JournalGaps, node);
                await using var journal = await NodeHistory.OpenAsync(restored.Journal, cancellationToken);
                return await queryJournal(await HistoricalResults.CreateAsync(journal, new EventBound(null, at), cancellationToken));
            }

            var request = at is { } time ? $"{path}?at={Rfc3339TimeConverter.Text(time)}" : path;
            return (await agent.GetAsync(node == history.Members.Node ? request : AgentClient.ProxyPath(node, request), json, cancellationToken)).Answer;
        }
        catch (CommandException e)
        {
            IsIncomplete = true;
            ProgressLine.WriteMessage($"fabric: node {node} is missing in this answer: {e.Message}");
            return default;
        }
    }
}
