using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Searches several nodes for the pods that have had an address, because a pod CIDR can pass from a deleted node to a new one.</summary>
internal static class IpHistoryQuery
{
    /// <summary>The whole time range of the nodes' journals and of the history server's archive.</summary>
    public static HistoryRange FullRange { get; } = new(DateTimeOffset.UnixEpoch.AddDays(1), OnlyFile: Path.GetFileName(HistoryOptions.DefaultJournal));

    public static async Task<IpHistoryResult> SearchJournalsAsync(IpAddress address, IEnumerable<string> journals, CancellationToken cancellationToken) =>
        Merge(address, await Task.WhenAll(journals.Select(journal => ReadAsync(address, journal, null, cancellationToken))));

    /// <summary>
    /// Reads the journals of the nodes that had the address according to the archive, and of the node whose pod CIDR contains it now. If no pod CIDR does,
    /// also reads those of the nodes to which this node has ever routed the address.
    /// </summary>
    /// <returns>Null if neither the archive nor the routes name a node, or no journal can be read. The caller then queries a single node.</returns>
    public static async Task<IpHistoryResult?> SearchClusterAsync(
        IpAddress address, string? localJournal, AgentClient agent, ClusterHistory history, CancellationToken cancellationToken)
    {
        var archived = await history.SearchAsync(archive => archive.FindAddressAsync(address, cancellationToken)) ?? [];
        var owners = history.Members.Members.Where(m => !m.IsFormer && m.PodCidrs.Any(cidr => cidr.Contains(address))).Select(m => m.Node).ToList();
        var routed = owners.Count == 0 && File.Exists(localJournal) ? await FindRouteTargetsAsync(address, localJournal, cancellationToken) : [];
        if (archived.IsEmpty && routed.Count == 0)
            return null;
        var parts = await NodeQuery.ForEachAsync(archived.Union(owners).Union(routed), ReadNodeAsync, cancellationToken);
        return parts.SelectMany(results => results).ToArray() is [_, ..] all ? Merge(address, all) : null;

        async Task<IpHistoryResult[]> ReadNodeAsync(NodeName node)
        {
            if (await history.RestoreAsync(node) is not { } restored)
            {
                var fetched = await FetchedJournals.TryFetchAsync(agent, node, null, cancellationToken);
                return fetched is null ? [] : [await ReadAsync(address, fetched, null, cancellationToken)];
            }
            FetchedJournals.ReportGaps(restored.Gaps, node);
            return await Task.WhenAll(restored.Periods.Select(period =>
                ReadAsync(address, period.Journal, period == restored.Periods[^1] && history.IsMember(node) ? null : period.To, cancellationToken)));
        }
    }

    private static async Task<List<NodeName>> FindRouteTargetsAsync(IpAddress address, string path, CancellationToken cancellationToken)
    {
        await using var journal = await NodeHistory.OpenAsync(path, cancellationToken);
        var owners = await PrefixHistory.ReadAsync(journal, DateTimeOffset.MinValue, cancellationToken);
        return [.. owners.Where(owner => owner.Prefix.Contains(address)).Select(owner => owner.Node)];
    }

    private static IpHistoryResult Merge(IpAddress address, IpHistoryResult[] parts)
    {
        var periods = parts.SelectMany(part => part.Allocations).OrderBy(period => period.From ?? period.To).ToList();
        return new IpHistoryResult(address, [.. periods.Select(period => EndAtSuccessor(period, periods))], parts[^1].AsOf);
    }

    /// <summary>Ends an allocation when another node assigns the address. A node that is switched off never records the release.</summary>
    private static AddressAllocationPeriod EndAtSuccessor(AddressAllocationPeriod period, List<AddressAllocationPeriod> all) =>
        period.To is null && all.Find(next => next.Pool == period.Pool && next.Node != period.Node && next.From > period.From) is { } successor
            ? period with { To = successor.From, ReleaseReason = $"the address moved to {successor.Node}; {period.Node} recorded no release" }
            : period;

    /// <param name="end">When the journal ended, which also ends the allocations of its remaining pods; null for the node's current journal.</param>
    private static async Task<IpHistoryResult> ReadAsync(IpAddress address, string path, DateTimeOffset? end, CancellationToken cancellationToken)
    {
        await using var journal = await NodeHistory.OpenAsync(path, cancellationToken);
        var last = await journal.StateAtAsync(at: null, cancellationToken);
        var periods = (await new AddressHistory(journal).ListAllocationsAsync(address, cancellationToken))
            .Select(period => period with { Node = last.State.Agent?.Node })
            .Select(period => period.To is null && end is not null ? period with { To = end, ReleaseReason = "unknown: the node's history ends" } : period);
        return new IpHistoryResult(address, [.. periods], HistoricalResults.AsOf(journal, last.Moment));
    }
}
