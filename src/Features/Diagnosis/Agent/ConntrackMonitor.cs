using Fabric.Agent.Base;
using Fabric.History;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the times in which the conntrack table is full. Lives on the event loop.</summary>
/// <param name="read">The latest measurement; null while there is none.</param>
internal sealed class ConntrackMonitor(Func<ConntrackLoad?> read, IFaultLog faults, TimeProvider time) : IAgentPart
{
    /// <summary>The usage at which the table counts as full. Entries expire constantly, so a full table is seldom exactly at its limit.</summary>
    private const double FullThreshold = 0.99;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(3);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Without a peer, the key denotes a fault of this node itself.
        var key = NodeFault.KeyOf(null, isV6: false);
        while (true)
        {
            await Task.Delay(s_interval, time, cancellationToken);
            if (read() is not { NearestLimit: { } limit } load)
                continue;
            faults.Set(key, load.Usage < FullThreshold ? null : new NodeFault(FaultKind.Conntrack, time.GetUtcNow(),
                $"It had {limit.Tracked} entries, and its limit is {limit.Most}",
                    Command: load.RemedyFor(limit, $"{2 * Math.Max(limit.Most, limit.Tracked)}")));
        }
    }
}
