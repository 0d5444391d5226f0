using System.Collections.Concurrent;
using System.Collections.Immutable;
using Fabric.Cli;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Provides the journals of all nodes: it opens the local node's file, and fetches copies of the others through the agent's admin API.</summary>
internal sealed class ClusterJournals(UiRequest request) : IJournalProvider
{
    private readonly AgentClient _agent = new(request.AdminSocket);
    private readonly Lazy<DirectoryInfo> _folder = new(() => Directory.CreateTempSubdirectory("fabric-ui-"));
    private NodeName _agentNode;
    private int _copyCount;

    public string Name { get; private set; } = "";

    public string AdminSocket => request.AdminSocket;

    public async Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> opened, CancellationToken cancellationToken)
    {
        var (_, status) = await _agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
        (Name, _agentNode) = ($"through {status.Node}", status.Node);
        using var history = await ClusterHistory.OpenAsync(_agent, new HistoryRange(request.Since), cancellationToken);
        // Without remoting, the agent can't reach other nodes.
        var nodes = status.Remoting is null ? [status.Node] : await history.ListNodesAsync();
        var (byNode, missing) = (opened.ToLookup(journal => journal.Node), new ConcurrentDictionary<NodeName, string>());
        var uids = history.Members.Members.Where(member => !member.IsFormer).ToLookup(member => member.Node, member => member.NodeUid);
        var journals = await NodeQuery.ForEachAsync(
            nodes, async node => NodeJournal.AssignTimeRanges(await ReadAsync(node, [.. byNode[node]])), cancellationToken);
        foreach (var (node, reason) in history.MissingNodes)
            missing.TryAdd(node, reason.Text);
        return new CurrentJournals([.. journals.SelectMany(perNode => perNode).OrderBy(journal => journal.Node)], missing.ToImmutableSortedDictionary());

        async Task<List<NodeJournal>> ReadAsync(NodeName node, List<NodeJournal> old)
        {
            if (!history.IsMember(node))
                return old is [.., { Until: not null }] ? old : await RestoreAsync(history, node, null, cancellationToken);
            try
            {
                var uid = uids[node].FirstOrDefault("");
                var previous = old.Find(journal => journal.InstallationId == uid);
                var current = (node == status.Node ? await OpenLocalAsync(status, previous, cancellationToken) : null)
                    ?? await FetchAsync(node, previous, cancellationToken);
                var earlier = previous is null ? await RestoreAsync(history, node, current.History.Extent.FirstTime, cancellationToken) : old[..^1];
                return [.. earlier, current with { InstallationId = uid }];
            }
            catch (Exception e) when (e is CommandException or HistoryException or Actors.JournalException)
            {
                missing[node] = e.Message;
                // Keep the previous copy.
                return old.Count > 0 ? old : await RestoreAsync(history, node, null, cancellationToken);
            }
        }
    }

    public void Dispose()
    {
        _agent.Dispose();
        if (_folder.IsValueCreated)
            _folder.Value.Delete(recursive: true);
    }

    /// <returns>Null if the agent is on another host. A local file at the same path may be another node's journal.</returns>
    private async Task<NodeJournal?> OpenLocalAsync(StatusResult status, NodeJournal? old, CancellationToken cancellationToken)
    {
        if (_agent.IsRemote || !File.Exists(status.Journal.Path) || old?.Folder is not null)
            return null;
        if (old?.History.Extent.LastOrdering >= status.Journal.LastOrdering)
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
        if (old is not null)
        {
            var newest = PathFor(node, AdminPaths.Events) + EventQueryText.Format(new EventQuery { Limit = 1 });
            await foreach (var line in _agent.GetLinesAsync(newest, cancellationToken))
            {
                if (AgentClient.Deserialize(line, AdminJson.Default.EventEntry).Ordering <= old.History.Extent.LastOrdering)
                    return old;
            }
        }
        var folder = _folder.Value.CreateSubdirectory($"{Interlocked.Increment(ref _copyCount)}").FullName;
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

    /// <summary>The node's archived journals, oldest first.</summary>
    /// <param name="before">The start time of the agent's live journal; null if it has no agent.</param>
    private async Task<List<NodeJournal>> RestoreAsync(ClusterHistory history, NodeName node, DateTimeOffset? before, CancellationToken cancellationToken)
    {
        var journals = new List<NodeJournal>();
        if (before <= request.Since || await history.RestoreAsync(node) is not { } restored)
            return journals;
        foreach (var period in restored.Periods.Where(period => !(period.From >= before)))
        {
            var folder = Path.Combine(_folder.Value.FullName, $"{Interlocked.Increment(ref _copyCount)}");
            Directory.Move(Path.GetDirectoryName(period.Journal)!, folder);
            var journal = await NodeJournal.OpenAsync(Path.Combine(folder, Path.GetFileName(period.Journal)), folder, cancellationToken);
            journals.Add(journal with { InstallationId = folder, Until = period.To });
        }

        // A node that is down but still a member stays visible, in its last known state.
        if (before is null)
            journals[^1] = journals[^1] with { Until = history.IsMember(node) ? null : history.LeftAt(node) ?? restored.Periods[^1].To };
        return journals;
    }

    /// <summary>Addresses the agent's own node directly, which also works without remoting.</summary>
    private string PathFor(NodeName node, string path) => node == _agentNode ? path : AgentClient.ProxyPath(node, path);
}
