using System.Runtime.CompilerServices;

namespace Fabric.FlowRecords;

/// <summary>
/// Follows traffic by repeating one query and reporting the increase in its counters. So a connection counts once, whichever node reports it first.
/// </summary>
internal sealed class LiveTraffic(Func<DateTimeOffset, CancellationToken, Task<ClusterTraffic>> querySince, TimeProvider time)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(2);

    /// <summary>After this time, the query's start is advanced to keep the response small.</summary>
    private static readonly TimeSpan s_window = TimeSpan.FromMinutes(5);

    /// <summary>The first result has no records. It confirms that the nodes were reached.</summary>
    public async IAsyncEnumerable<ClusterTraffic> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var since = StartOfWindow();
        var before = await querySince(since, cancellationToken);
        yield return before with { Records = [], Losses = [] };
        var pause = s_interval;
        while (true)
        {
            await Task.Delay(pause, time, cancellationToken);
            var (began, next) = (time.GetTimestamp(), time.GetUtcNow() - since > s_window ? StartOfWindow() : since);
            var baseline = next == since ? null : await querySince(next, cancellationToken);
            var current = await querySince(since, cancellationToken);
            yield return Delta(before, current);
            // Keep an unresponsive node's records, so that they do not count as new when it responds again.
            var missing = before.Records.Where(r => current.Unresponsive.Any(s => s.Node == r.Node)).ExceptBy(current.Records.Select(r => r.Flow), r => r.Flow);
            (since, before) = (next, baseline ?? current with { Records = [.. current.Records, .. missing] });
            // In a large cluster, the agents spend at most a fifth of the time on these queries.
            pause = TimeSpan.FromTicks(Math.Max(s_interval.Ticks, 4 * time.GetElapsedTime(began).Ticks));
        }
    }

    internal static ClusterTraffic Delta(ClusterTraffic before, ClusterTraffic current)
    {
        var previous = before.Records.ToDictionary(r => r.Flow);
        return current with
        {
            Records =
            [
                .. current.Records.Select(r => previous.TryGetValue(r.Flow, out var old)
                        ? Increase(r, old) : r)
                    .Where(r => r.Counts.Connections > 0 || r.Counts.TotalPackets > 0 || r.Outcomes.Failed > 0),
            ],
            Losses = [.. current.Losses.Except(before.Losses)],
            Unresponsive = [.. current.Unresponsive.ExceptBy(before.Unresponsive.Select(s => s.Node), s => s.Node)],
            Omitted = before.Omitted > 0 ? 0 : current.Omitted,
        };
    }

    private static TrafficRecord Increase(TrafficRecord now, TrafficRecord old) => now with
    {
        First = old.Last, Counts = now.Counts.IncreaseSince(old.Counts), Outcomes = now.Outcomes.IncreaseSince(old.Outcomes),
        Tcp = now.Tcp?.IncreaseSince(old.Tcp),
    };

    /// <summary>The start of a new query window. A minute early, because a node's clock may be behind.</summary>
    private DateTimeOffset StartOfWindow() => time.GetUtcNow().AddMinutes(-1);
}
