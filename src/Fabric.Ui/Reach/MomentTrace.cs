using Fabric.Cli;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Reach;

/// <summary>Traces a packet at one moment. This is fast, because it needs only the state at that moment.</summary>
internal static class MomentTrace
{
    /// <param name="at">Null for the latest moment.</param>
    /// <exception cref="HistoryException">The moment is outside a journal's range.</exception>
    public static async Task<TraceResult> RunAsync(ClusterIndex cluster, PacketQuery packet, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = await RelevantNodes.FindAsync(cluster, packet, at, cancellationToken);
        // Skip the nodes that joined later.
        var existing = nodes.Where(n => at is null || n.History.Extent.FirstTime <= at).ToArray();
        await using var journals = await JournalSet.OpenAsync((existing.Length > 0 ? existing : [.. nodes]).Select(n => n.History.Path), cancellationToken);
        await journals.LoadStateAtAsync(at is null ? null : new EventBound(null, at), cancellationToken);
        await using var evaluator = PacketEvaluator.ForRecordedFlows();
        return await TraceQuery.RunAsync(journals, packet, evaluator, cancellationToken);
    }
}
