using System.Collections.Concurrent;
using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>
/// Chooses for each node whether to read history from its agent or from the history server's archive, and records the gaps that neither covers.
/// Thread-safe.
/// </summary>
/// <remarks>An agent that covers the whole time range is preferred, so queries about running nodes don't depend on the archive.</remarks>
public sealed class ClusterHistory : IDisposable
{
    private const int MaxGaps = 10;

    /// <summary>The request timeout for an agent that the cluster already lists as unreachable.</summary>
    private static readonly TimeSpan s_shortTimeout = TimeSpan.FromSeconds(2);

    /// <summary>If the archive lags by more than this, a running agent is queried instead.</summary>
    private static readonly TimeSpan s_maxLag = TimeSpan.FromSeconds(15);

    private readonly HistoryRange _range;
    private readonly CancellationToken _cancellation;
    private readonly Dictionary<NodeName, MemberEntry> _currentMembers;
    private readonly Lazy<DirectoryInfo> _folder = new(() => Directory.CreateTempSubdirectory("fabric-archive-"));
    private readonly ConcurrentDictionary<(NodeName Node, bool HasAgentFailed), Lazy<Task<RestoredNode?>>> _restored = [];
    private readonly ConcurrentDictionary<NodeName, MissingHistory> _missingNodes = [];
    private readonly IHistoryArchive? _archive;
    private volatile string? _archiveError;

    private ClusterHistory(MembersResult members, HistoryRange range, IHistoryArchive? archive, CancellationToken cancellationToken)
    {
        (Members, _range, _archive, _cancellation) = (members, range, archive, cancellationToken);
        _currentMembers = members.Members.Where(member => !member.IsFormer).DistinctBy(member => member.Node).ToDictionary(member => member.Node);
    }

    public MembersResult Members { get; }

    /// <summary>The requested nodes whose history is missing, each with the reason.</summary>
    public IReadOnlyDictionary<NodeName, MissingHistory> MissingNodes => _missingNodes;

    /// <summary>A warning for each requested node whose history is missing, and for an unreachable archive.</summary>
    public IEnumerable<MissingHistory> Gaps =>
    [
        .. _missingNodes.OrderBy(node => node.Key).Take(MaxGaps)
            .Select(node => node.Value with { Text = $"the history of node {node.Key} is missing: {node.Value}" }),
        .. new[] { _missingNodes.Count > MaxGaps ? $"the history of {_missingNodes.Count - MaxGaps} more nodes is missing" : null, _archiveError }
            .OfType<string>().Select(text => new MissingHistory(text)),
    ];

    /// <exception cref="CommandException">The agent does not answer.</exception>
    public static async Task<ClusterHistory> OpenAsync(AgentClient agent, HistoryRange range, CancellationToken cancellationToken)
    {
        var connecting = range.UsesArchive ? InstalledFeatures.Of<IArchiveConnector>().SingleOrDefault()?.ConnectAsync(agent, range, cancellationToken) : null;
        var (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersResult, cancellationToken);
        return new ClusterHistory(members, range, connecting is null ? null : await connecting, cancellationToken);
    }

    /// <summary>The nodes whose agents are expected to answer, and the stopped and deleted ones that the archive has. The others become gaps.</summary>
    public async Task<NodeName[]> ListNodesAsync()
    {
        var deleted = await FindDeletedNodesAsync();
        var stopped = _currentMembers.Keys.Except(NodeQuery.ActiveNodes(Members)).ToList();
        var archived = (await NodeQuery.ForEachAsync(stopped, DescribeAsync, _cancellation)).OfType<ArchivedNode>().Select(node => node.Name).ToList();
        foreach (var node in stopped.Except(archived))
            _missingNodes[node] = new($"its agent has been down since {Rfc3339TimeConverter.Text(_currentMembers[node].Since)}");
        return [.. NodeQuery.ActiveNodes(Members).Concat(archived).Concat(deleted.Select(node => node.Name)).Order()];
    }

    /// <summary>The deleted nodes that the archive has. Deleted and reinstalled nodes that it lacks become gaps.</summary>
    public async Task<ArchivedNode[]> FindDeletedNodesAsync()
    {
        var since = _range.Since ?? _range.Until ?? Members.At;
        var archived = await SearchAsync(archive => archive.ListNodesAsync(since, _cancellation)) ?? [];
        foreach (var former in Members.Members.Where(m => m.IsFormer && m.Since >= since).OrderBy(m => m.Since))
        {
            // The archive may have only a node's new installation.
            if (archived.Contains(former.Node) && !(IsMember(former.Node) && (await DescribeAsync(former.Node))?.From >= former.Since))
                continue;
            var change = IsMember(former.Node) ? "was reinstalled" : "left the cluster";
            _missingNodes[former.Node] = new($"it {change} at {Rfc3339TimeConverter.Text(former.Since)}", To: former.Since);
        }

        var deleted = await NodeQuery.ForEachAsync(archived.Where(node => !IsMember(node)), DescribeAsync, _cancellation);
        return [.. deleted.OfType<ArchivedNode>().Where(node => node.To > since)];
    }

    /// <summary>When a former member left the cluster; null if that is no longer recorded.</summary>
    public DateTimeOffset? LeftAt(NodeName node) => Members.Members.Where(m => m.IsFormer && m.Node == node).Max(m => (DateTimeOffset?)m.Since);

    public bool IsMember(NodeName node) => node == Members.Node || _currentMembers.ContainsKey(node);

    /// <returns>Null if there is no archive, or it does not answer.</returns>
    public Task<ImmutableArray<NodeName>?> SearchAsync(Func<IHistoryArchive, Task<ImmutableArray<NodeName>>> search) =>
        TryArchiveAsync<ImmutableArray<NodeName>?>(async archive => await search(archive));

    /// <returns>Null if the archive has no data for the node in the range, or is unreachable.</returns>
    public Task<ArchivedNode?> DescribeAsync(NodeName node) => TryArchiveAsync(async archive =>
        await archive.DescribeAsync(node, _cancellation) is { } found && _range.Overlaps(found.From, found.To) ? found : null);

    /// <summary>Restores a node's files, if the archive covers more of the range than the agent. Disposing this object deletes them.</summary>
    /// <returns>Null if the caller should query the agent instead.</returns>
    public Task<RestoredNode?> RestoreAsync(NodeName node) => RestoreAsync(node, hasAgentFailed: _restored.ContainsKey((node, true)));

    /// <summary>
    /// Restores a node's files from the archive after a request to its agent has failed. That can happen although the agent runs: a wrong MTU drops only long
    /// responses.
    /// </summary>
    /// <returns>Null if the archive does not have it either.</returns>
    public Task<RestoredNode?> RestoreAfterFailureAsync(NodeName node) => RestoreAsync(node, hasAgentFailed: true);

    public void Dispose()
    {
        if (_folder.IsValueCreated)
            _folder.Value.Delete(recursive: true);
    }

    private Task<RestoredNode?> RestoreAsync(NodeName node, bool hasAgentFailed) =>
        _restored.GetOrAdd((node, hasAgentFailed), _ => new(() => TryArchiveAsync(archive => RestoreIfNeededAsync(archive, node, hasAgentFailed)))).Value;

    private async Task<RestoredNode?> RestoreIfNeededAsync(IHistoryArchive archive, NodeName node, bool hasAgentFailed)
    {
        var localStart = IsMember(node) && !hasAgentFailed ? await ReadHistoryStartAsync(archive, node) : null;
        var end = _range.Until < Members.At ? _range.Until.Value : Members.At;
        if (localStart <= (_range.Since ?? end) || await DescribeAsync(node) is not { } archived || archived.From >= localStart)
            return null;
        if (localStart is { } first && first < end && end - archived.To > s_maxLag)
        {
            _missingNodes[node] = new(
                $"its local history begins at {Rfc3339TimeConverter.Text(first)}, and the archive lags. Use --until to query an earlier period", To: first);
            return null;
        }
        try
        {
            var restored = await archive.RestoreAsync(node, Path.Combine(_folder.Value.FullName, node.Value, $"{hasAgentFailed}"), _cancellation);
            if (localStart < end)
                return restored;
            var last = restored.Periods[^1].To;
            if (last >= end)
                return restored;
            return restored with { EndsAt = last, Gaps = restored.Gaps.Add(new($"its history ends at {Rfc3339TimeConverter.Text(last)}", last, last)) };
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            _missingNodes[node] = new(e.Message);
            return null;
        }
    }

    /// <returns>The time from which the node's own files are complete; null if its agent does not answer.</returns>
    private async Task<DateTimeOffset?> ReadHistoryStartAsync(IHistoryArchive archive, NodeName node)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_cancellation);
        if (node != Members.Node && _currentMembers[node].State is "unreachable" or "down")
            timeout.CancelAfter(s_shortTimeout);
        try
        {
            return await archive.ReadHistoryStartAsync(node == Members.Node ? null : node, timeout.Token);
        }
        catch (CommandException e) when (e.IsNotFound)
        {
            // This agent does not upload to the archive, so always use its own files.
            return DateTimeOffset.MinValue;
        }
        catch (Exception e) when (e is CommandException || e is OperationCanceledException && !_cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Sends a request to the archive. After one failure all further requests are skipped, so that a query waits for it only once.</summary>
    private async Task<T?> TryArchiveAsync<T>(Func<IHistoryArchive, Task<T?>> request)
    {
        try
        {
            return _archive is null || _archiveError is not null ? default : await request(_archive);
        }
        catch (CommandException e)
        {
            _archiveError = $"only running agents were asked, because {e.Message}";
            return default;
        }
    }
}
