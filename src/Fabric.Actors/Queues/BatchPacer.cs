namespace Fabric.Actors;

/// <summary>Lets changes accumulate during a burst, if applying a batch costs much the same whatever its size.</summary>
/// <remarks>
/// The pause after a batch is proportional to the time that the batch took. That limits the share of the processor, so a burst's cost grows with its
/// duration and not with its square. Changes that come one at a time are never delayed. Lives on the event loop.
/// </remarks>
public sealed class BatchPacer(TimeProvider time)
{
    private const int PauseFactor = 4;

    /// <summary>Keeps the delay of a burst's last change well below a second. Only a batch that takes longer itself gets a longer pause.</summary>
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(300);

    private (TimeSpan Cost, bool WasMerged)? _unconfirmed;
    private long _since;
    private TimeSpan _pause;

    /// <summary>The time until the next batch may start; zero if it may start now.</summary>
    public TimeSpan Remaining => _pause - time.GetElapsedTime(_since) is { Ticks: > 0 } remaining ? remaining : TimeSpan.Zero;

    /// <summary>A batch was handed on. The next one waits for <see cref="OnConfirmed"/>, but not for long.</summary>
    /// <param name="cost">The time that it has taken so far.</param>
    /// <param name="wasMerged">Whether it had several changes.</param>
    public void OnSent(TimeSpan cost, bool wasMerged) => (_unconfirmed, _since, _pause) = ((cost, wasMerged), time.GetTimestamp(), Max(s_maxPause, 2 * cost));

    /// <summary>The last batch is in effect.</summary>
    /// <param name="hasBacklog">Whether further changes have arrived meanwhile.</param>
    public void OnConfirmed(bool hasBacklog)
    {
        if (_unconfirmed is not var (costUntilSent, wasMerged))
            return;
        var cost = costUntilSent + time.GetElapsedTime(_since);
        // If the confirmation is late, as after an outage, the next batch was already allowed to start.
        var limit = Remaining == TimeSpan.Zero ? s_maxPause : Max(s_maxPause, cost);
        var pause = PauseFactor * cost < limit ? PauseFactor * cost : limit;
        (_unconfirmed, _since, _pause) = (null, time.GetTimestamp(), wasMerged || hasBacklog ? pause : TimeSpan.Zero);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
