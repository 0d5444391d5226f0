using Fabric.Cli;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Reach;

/// <summary>How a packet fares at one moment. That is quick, because the journals' state of then is all that it needs.</summary>
internal static class MomentQuestion
{
    /// <param name="at">Null: the newest moment.</param>
    /// <exception cref="HistoryException">A journal does not know that moment.</exception>
    public static async Task<TraceAnswer> AskAsync(ClusterPast past, PacketQuestion packet, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = await ConcernedNodes.OfAsync(past, packet, at, cancellationToken);
        // One that came later has no part in this moment.
        var then = nodes.Where(n => at is null || n.History.Horizon.FirstTime <= at).ToArray();
        await using var journals = await JournalSet.OpenAsync((then.Length > 0 ? then : [.. nodes]).Select(n => n.History.Path), cancellationToken);
        await journals.GoToAsync(at is null ? null : new EventBound(null, at), cancellationToken);
        await using var judge = PacketEvaluator.OfRecordedFlows();
        return await TraceQuestion.AskAsync(journals, packet, judge, cancellationToken);
    }
}
