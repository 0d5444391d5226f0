using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath;

namespace Fabric.Agent.Cluster;

/// <summary>Raises this node's journal to the format level that the cluster has finalized. Agents of earlier releases then refuse the journal.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class JournalLevel(INodeJournal journal, TimeProvider time, AgentLog log)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _changed = new();
    private int _final;

    public void Follow(Membership.State members)
    {
        if (members.EventLevel <= _final)
            return;
        _final = members.EventLevel;
        _changed.Raise();
    }

    /// <summary>Writes each new level to the journal until cancelled, and retries failed writes.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _changed.Count;
            if (journal.Level >= _final)
                await _changed.WaitAsync(seen, cancellationToken);
            else if (!await TryRaiseAsync(_final, cancellationToken))
                await Task.Delay(RetryAfter, time, cancellationToken);
        }
    }

    private async Task<bool> TryRaiseAsync(int level, CancellationToken cancellationToken)
    {
        try
        {
            await journal.RaiseLevelAsync(level, cancellationToken);
            log.Info($"the cluster's upgrade is final: this node's journal has format {level} now, which earlier releases do not read");
            return true;
        }
        catch (JournalException e)
        {
            log.Warn($"the cluster's upgrade is final, but the journal does not take it yet: {e.Message}");
            return false;
        }
    }
}
