using Fabric.Cluster;

namespace Fabric.Remoting;

public sealed partial class AgentCluster
{
    private long? _apartSince;

    /// <summary>Ends a member's system: in good order for those who stay, which takes seconds, and at once when nobody does.</summary>
    private async Task LeaveAsync(ClusterSystem system)
    {
        using var left = new CancellationTokenSource();
        var isAlone = WhenAloneAsync(left.Token);
        await system.LeaveAsync(isAlone);
        await left.CancelAsync();
        await isAlone;
    }

    private async Task WhenAloneAsync(CancellationToken cancellationToken)
    {
        while (IsMissed() && !cancellationToken.IsCancellationRequested)
            await Quiet.Delay(LookSoon, time, cancellationToken);
    }

    /// <summary>Whether another member stays and would take this one for dead. Those who leave say so in the store, before Akka tells it.</summary>
    private bool IsMissed()
    {
        var leaving = _watcher.Observer.IsReady
            ? Look().Seats.Where(s => s.Record is { Address: null }).Select(s => s.Record!.Node).ToHashSet(StringComparer.Ordinal)
            : [];
        return Members.Any(m => m.Node != options.Node && m.Status is "joining" or "weaklyup" or "up"
            && !m.UnreachableFrom.Contains(options.Node) && !leaving.Contains(m.Node));
    }

    /// <summary>
    /// Whether the cluster has become two after a cut, each of which has given the other one up. That of the first seat is the one. Those who
    /// are about to be judged, or to find out that they were, have the time for it.
    /// </summary>
    private bool HasComeApart(ClusterSnapshot look, long epoch)
    {
        if (!Formation.IsElsewhere(look, epoch, [.. Members.Select(m => m.Node)]))
            _apartSince = null;
        else
            _apartSince ??= time.GetTimestamp();
        return _apartSince is { } since && time.GetElapsedTime(since) > options.LeaseDuration + ClusterSystem.StableAfter(options.Seats);
    }
}
