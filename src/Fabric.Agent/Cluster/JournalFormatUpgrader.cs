using Fabric.Actors;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Raises this node's journal to the format level that the cluster has finalized. Agents of earlier releases then refuse the journal.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class JournalFormatUpgrader(INodeJournal journal, TimeProvider time, ILogger<JournalFormatUpgrader> log)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _changed = new();
    private int _finalizedLevel;

    public void OnMembershipChanged(Membership.State members)
    {
        if (members.EventLevel <= _finalizedLevel)
            return;
        _finalizedLevel = members.EventLevel;
        _changed.Raise();
    }

    /// <summary>Writes each new level to the journal until cancelled, and retries failed writes.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _changed.Count;
            if (journal.Level >= _finalizedLevel)
                await _changed.WaitAsync(seen, cancellationToken);
            else if (!await TryRaiseAsync(_finalizedLevel, cancellationToken))
                await Task.Delay(RetryAfter, time, cancellationToken);
        }
    }

    private async Task<bool> TryRaiseAsync(int level, CancellationToken cancellationToken)
    {
        try
        {
            await journal.RaiseLevelAsync(level, cancellationToken);
            log.LogInformation("the cluster's upgrade is finalized: this node's journal now has format {Format}, which earlier releases can't read", level);
            return true;
        }
        catch (JournalException e)
        {
            log.LogWarning("the cluster's upgrade is finalized, but this node's journal can't switch to the new format yet: {Reason}", e.Message);
            return false;
        }
    }
}
