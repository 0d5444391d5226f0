namespace Fabric.Datapath.Reconcile;

/// <summary>Debounces the creation of pods' links (veth pairs) during a burst of CNI ADDs, so that they are created together.</summary>
/// <remarks>
/// ovs-vswitchd reads all links and routes again whenever a link changes. While links appear one by one, it does nothing else. Lives on the event loop.
/// </remarks>
/// <param name="isPodUnderWay">Whether a pod has been requested, and is about to ask for its link.</param>
internal sealed class LinkBatcher(TimeProvider time, Func<bool> isPodUnderWay)
{
    /// <summary>Slightly longer than the CNI binary's startup time, which is the gap between the requests of a burst.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(4);

    /// <summary>Shorter than the time for which <see cref="PodPorts"/> waits for other pods' links.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(80);

    private Task _batch = Task.CompletedTask;
    private int _joined;

    /// <summary>Completes when the batch's links are to be created.</summary>
    public Task JoinAsync()
    {
        _joined++;
        return _batch.IsCompleted ? _batch = CollectAsync() : _batch;
    }

    private async Task CollectAsync()
    {
        var began = time.GetTimestamp();
        int seen;
        do
        {
            seen = _joined;
            await Task.Delay(DebounceDelay, time);
        }
        while ((seen != _joined || isPodUnderWay()) && time.GetElapsedTime(began) < MaxWait);
    }
}
