using System.Collections.Immutable;
using Fabric.Cli;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>The journals of a cluster: this node's from its file, the others' through its agent.</summary>
internal sealed class ClusterJournals(UiRequest request) : IJournalOrigin
{
    private readonly AgentClient _agent = new(request.AdminSocket);
    private readonly Lazy<DirectoryInfo> _folder = new(() => Directory.CreateTempSubdirectory("fabric-ui-"));
    private NodeName _agentNode;
    private int _copies;

    public string Name { get; private set; } = "";

    public string AdminSocket => request.AdminSocket;

    public async Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> known, CancellationToken cancellationToken)
    {
        var (_, status) = await _agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusAnswer, cancellationToken);
        (Name, _agentNode) = ($"through {status.Node}", status.Node);
        using var history = await ClusterHistory.OpenAsync(_agent, new HistoryRange(request.Since), cancellationToken);
        // Without remoting, the agent can't reach other nodes.
        var nodes = status.Remoting is null ? [status.Node] : await history.ListNodesAsync();
        var missing = ImmutableSortedDictionary.CreateBuilder<NodeName, string>();
        var journals = await NodeQuery.ForEachAsync(nodes, async node =>
        {
            var old = known.FirstOrDefault(j => j.Node == node);
            if (!history.IsMember(node))
                return old is { LeftAt: not null } ? old : await RestoreAsync(history, node, cancellationToken);
            try
            {
                return (node == status.Node ? await OpenLocalAsync(status, old, cancellationToken) : null) ?? await FetchAsync(node, old, cancellationToken);
            }
            catch (Exception e) when (e is CommandException or HistoryException or Actors.JournalException)
            {
                lock (missing)
                    missing[node] = e.Message;
                // Keep the previous copy.
                return old ?? await RestoreAsync(history, node, cancellationToken);
            }
        }, cancellationToken);
        return new CurrentJournals([.. journals.OfType<NodeJournal>().OrderBy(j => j.Node)], missing.ToImmutable());
    }

    public void Dispose()
    {
        _agent.Dispose();
        if (_folder.IsValueCreated)
            _folder.Value.Delete(recursive: true);
    }

    /// <returns>Null if the agent is on another machine. A local file at the same path may be another node's journal.</returns>
    private async Task<NodeJournal?> OpenLocalAsync(StatusAnswer status, NodeJournal? old, CancellationToken cancellationToken)
    {
        if (_agent.IsRemote || !File.Exists(status.Journal.Path) || old?.Folder is not null)
            return null;
        if (old?.History.Horizon.LastOrdering >= status.Journal.LastOrdering)
            return old;
        var local = await NodeJournal.OpenAsync(status.Journal.Path, null, cancellationToken);
        if (local.Node == status.Node)
            return local;
        await local.DisposeAsync();
        return null;
    }

    /// <summary>Fetches a copy, unless nothing has happened since the last one.</summary>
    private async Task<NodeJournal> FetchAsync(NodeName node, NodeJournal? old, CancellationToken cancellationToken)
    {
        if (old is { LeftAt: null })
        {
            var newest = PathFor(node, AdminPaths.Events) + EventQueryText.Format(new EventQuery { Limit = 1 });
            await foreach (var line in _agent.GetLinesAsync(newest, cancellationToken))
            {
                if (AgentClient.Read(line, AdminJson.Default.EventEntry).Ordering <= old.History.Horizon.LastOrdering)
                    return old;
            }
        }
        var folder = _folder.Value.CreateSubdirectory($"{Interlocked.Increment(ref _copies)}").FullName;
        try
        {
            var copy = await FetchedJournals.FetchAsync(_agent, node, PathFor(node, AdminPaths.Journal), request.Since, folder, cancellationToken);
            return await NodeJournal.OpenAsync(copy, folder, cancellationToken);
        }
        catch
        {
            Directory.Delete(folder, recursive: true);
            throw;
        }
    }

    /// <returns>Null if the archive has no journal of the node.</returns>
    private async Task<NodeJournal?> RestoreAsync(ClusterHistory history, NodeName node, CancellationToken cancellationToken)
    {
        if (await history.RestoreAsync(node) is not { } restored)
            return null;
        var folder = Path.Combine(_folder.Value.FullName, $"{Interlocked.Increment(ref _copies)}");
        Directory.Move(Path.GetDirectoryName(restored.Journal)!, folder);
        var journal = await NodeJournal.OpenAsync(Path.Combine(folder, Path.GetFileName(restored.Journal)), folder, cancellationToken);
        return history.IsMember(node) ? journal : journal with { LeftAt = history.LeftAt(node) ?? restored.Periods[^1].To };
    }

    /// <summary>Addresses the agent's own node directly, which also works without remoting.</summary>
    private string PathFor(NodeName node, string path) => node == _agentNode ? path : AgentClient.On(node, path);
}
