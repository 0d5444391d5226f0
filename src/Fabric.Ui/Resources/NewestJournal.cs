using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Resources;

/// <summary>Runs a query for cluster-wide state against the most up-to-date node journal.</summary>
internal static class NewestJournal
{
    private const int MaxNodesTried = 3;

    /// <summary>Tries the nodes with the newest events, because their agents were running.</summary>
    /// <returns>Null if the query fails on all of these journals.</returns>
    public static async Task<T?> QueryAsync<T>(
        ImmutableArray<(NodeIndex Node, PastState? State)> nodes, DateTimeOffset? at, Func<HistoricalResults, Task<T>> query,
        CancellationToken cancellationToken)
        where T : class
    {
        foreach (var (node, _) in nodes.Where(n => n.State is not null).OrderByDescending(n => n.State!.State.Hlc).Take(MaxNodesTried))
        {
            try
            {
                return await query(await HistoricalResults.CreateAsync(node.Journal.History, at is null ? null : new EventBound(null, at), cancellationToken));
            }
            catch (HistoryException)
            {
                // The feature is off on this node, or its journal does not reach back so far.
            }
        }
        return null;
    }
}
