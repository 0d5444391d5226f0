using Fabric.Actors;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Raises this node's journal to the format level that the cluster has finalized. Agents of earlier releases then refuse the journal.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class JournalFormatUpgrader(INodeJournal journal, WorkQueues queues, ILogger<JournalFormatUpgrader> log)
{
    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("journal-format")
    {
        Problem = "this node's journal can't switch to the cluster's format yet", MaxBackoff = TimeSpan.FromSeconds(8),
    }, log);

    private int _finalizedLevel;

    public void OnMembershipChanged(Membership.State members)
    {
        if (members.EventLevel <= _finalizedLevel)
            return;
        _finalizedLevel = members.EventLevel;
        _queue.Add();
    }

    /// <summary>Writes each new level to the journal until cancelled, and retries failed writes.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(RaiseAsync, cancellationToken);

    private async ValueTask<WorkResult> RaiseAsync(CancellationToken cancellationToken)
    {
        var level = _finalizedLevel;
        if (journal.Level >= level)
            return WorkResult.Done;
        try
        {
            await journal.RaiseLevelAsync(level, cancellationToken);
            log.LogInformation("this node's journal now has format {Format}, like the cluster", level);
            return WorkResult.Done;
        }
        catch (JournalException e)
        {
            return WorkResult.FailedIf(e.Message);
        }
    }
}
