using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Connects to the history server through an agent, if one is configured.</summary>
internal sealed class ArchiveConnector : IArchiveConnector
{
    public async Task<IHistoryArchive?> ConnectAsync(AgentClient agent, HistoryRange range, CancellationToken cancellationToken)
    {
        try
        {
            await agent.GetBytesAsync(ArchiveRoutes.HistoryStart, cancellationToken);
        }
        catch (CommandException e) when (e.IsNotFound || e.ExitCode == ExitCode.Unreachable)
        {
            return null;
        }
        catch (CommandException)
        {
            // This node's own files are unreadable, so the archive is needed.
        }
        return new ArchiveClient(agent, range);
    }
}

/// <summary>Reads from the history server through an agent, for the duration of one query.</summary>
internal sealed class ArchiveClient : IHistoryArchive, ISegmentSource
{
    private readonly AgentClient _agent;
    private readonly HistoryRange _range;
    private readonly RangeRestore _restore;
    private Dictionary<NodeName, NodeHours> _hours = [];

    public ArchiveClient(AgentClient agent, HistoryRange range) => (_agent, _range, _restore) = (agent, range, new RangeRestore(this, range));

    public async Task<ImmutableArray<NodeName>> ListNodesAsync(DateTimeOffset since, CancellationToken cancellationToken)
    {
        var list = await GetNodesAsync($"{ArchiveRoutes.Nodes}?{ArchiveRoutes.RangeQuery(since, _range.Until)}", cancellationToken);
        if (since == _range.Since)
            _hours = (list.Hours ?? []).ToDictionary(hours => hours.Node);
        return list.Nodes;
    }

    public Task<ImmutableArray<NodeName>> FindPodsAsync(string ns, string name, bool isPrefix, CancellationToken cancellationToken) =>
        SearchAsync(IndexTerms.OfPod(ns, name) + (isPrefix ? "" : IndexTerms.Terminator), cancellationToken);

    public Task<ImmutableArray<NodeName>> FindAddressAsync(IpAddress address, CancellationToken cancellationToken) =>
        SearchAsync(IndexTerms.OfAddress(address) + IndexTerms.Terminator, cancellationToken);

    public async Task<ArchivedNode?> DescribeAsync(NodeName node, CancellationToken cancellationToken) =>
        await _restore.ListAsync(node, cancellationToken) is { Segments: [var first, ..] all, Identity: var identity }
            ? new ArchivedNode(node, first.Id.From, all[^1].Id.To, identity?.Addresses ?? [], identity?.PodCidrs ?? [])
            : null;

    public async Task<DateTimeOffset> ReadHistoryStartAsync(NodeName? node, CancellationToken cancellationToken)
    {
        var path = $"{ArchiveRoutes.HistoryStart}?{ArchiveRoutes.RangeQuery(_range.Since, null)}";
        return (await _agent.GetAsync(
            node is { } other ? AgentClient.ProxyPath(other, path) : path, ArchiveJson.Default.NodeHistoryStart, cancellationToken)).Answer.Since;
    }

    public Task<RestoredNode> RestoreAsync(NodeName node, string folder, CancellationToken cancellationToken) =>
        _restore.RestoreAsync(node, folder, cancellationToken);

    public async Task<SegmentList> ListAsync(NodeName node, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        // The server lists segments (uploaded history files) hour by hour, so ask only for the hours in which the node had any. Add the hour after its
        // last one, because a running node may have uploaded more since the nodes were listed.
        var hours = _hours.GetValueOrDefault(node);
        var query = ArchiveRoutes.RangeQuery(hours?.First ?? since, new[] { hours?.Last?.AddHours(2), until }.Min());
        return (await _agent.GetAsync($"{ArchiveRoutes.Segments}?node={node}&{query}", ArchiveJson.Default.SegmentList, cancellationToken)).Answer;
    }

    public async Task<byte[]?> ReadAsync(SegmentId id, CancellationToken cancellationToken)
    {
        try
        {
            return await _agent.GetBytesAsync($"{ArchiveRoutes.Segment}?key={id.Key}", cancellationToken);
        }
        catch (CommandException e) when (e.IsNotFound)
        {
            return null;
        }
    }

    private async Task<ImmutableArray<NodeName>> SearchAsync(string prefix, CancellationToken cancellationToken) => (await GetNodesAsync(
        $"{ArchiveRoutes.Index}?prefix={Uri.EscapeDataString(prefix)}&{ArchiveRoutes.RangeQuery(_range.Since, _range.Until)}", cancellationToken)).Nodes;

    private async Task<NodeList> GetNodesAsync(string path, CancellationToken cancellationToken) =>
        (await _agent.GetAsync(path, ArchiveJson.Default.NodeList, cancellationToken)).Answer;
}
