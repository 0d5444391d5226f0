namespace Fabric.Datapath.Reconcile;

/// <summary>Holds back the links of a burst of pods until its requests pause, so that they are created together.</summary>
/// <remarks>
/// ovs-vswitchd reads all links and routes again whenever a link changes. While links appear one by one, it does nothing else. Lives on the event loop.
/// </remarks>
internal sealed class LinkBatches(TimeProvider time)
{
    /// <summary>A little longer than the start of the CNI binary, which spaces the requests of a burst.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(4);

    /// <summary>Shorter than a port's transaction waits for other links.</summary>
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
            await Task.Delay(Pause, time);
        }
        while (seen != _joined && time.GetElapsedTime(began) < MaxWait);
    }
}
