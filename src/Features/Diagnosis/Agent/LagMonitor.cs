using Fabric.Actors;
using Fabric.Agent.Base;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the times in which the node lags. Lives on the event loop.</summary>
internal sealed class LagMonitor(WorkQueues queues, Action<LagRecord> record) : IAgentPart
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        LagRecord? active = null;
        while (true)
        {
            await Task.Delay(active is null ? NodeLag.Threshold / 2 : s_interval, queues.Time, cancellationToken);
            var now = queues.Time.GetUtcNow();
            var kinds = active?.Kinds ?? [];
            if (NodeLag.Of(queues.GetStatus(), now) is { } lag)
            {
                if (lag.Kinds.Except(kinds).Any())
                    record(active = new LagRecord(active?.From ?? lag.Since, [.. kinds.Union(lag.Kinds)]));
            }
            else if (active is not null)
            {
                record(active with { To = now });
                active = null;
            }
        }
    }
}
