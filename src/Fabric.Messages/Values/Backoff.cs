namespace Fabric.Messages;

/// <summary>Exponential backoff: the delay doubles from <paramref name="min"/> to <paramref name="max"/>.</summary>
/// <remarks>It uses no clock and no random number, so simulations stay deterministic. The caller waits, and adds jitter if it needs any.</remarks>
public sealed class Backoff(TimeSpan min, TimeSpan max)
{
    private int _failures;

    /// <summary>A backoff that starts at one second.</summary>
    public Backoff(TimeSpan max)
        : this(TimeSpan.FromSeconds(1), max)
    {
    }

    /// <summary>The delay after this many consecutive failures, counted from 1.</summary>
    public TimeSpan Delay(int failures) => TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(min.Ticks, failures - 1), max.Ticks));

    /// <summary>Counts a failure and returns the delay before the next attempt.</summary>
    /// <param name="retryAfter">The delay that the server requested. It takes precedence up to the maximum, and is not counted.</param>
    public TimeSpan Next(TimeSpan? retryAfter = null) => retryAfter is { } requested ? (requested < max ? requested : max) : Delay(++_failures);

    /// <summary>Starts again after a success, and returns the minimum delay.</summary>
    public TimeSpan Reset()
    {
        _failures = 0;
        return min;
    }
}
