namespace Fabric.Remoting;

/// <summary>A token bucket that limits how fast frames are read from a connection. TCP flow control slows a faster sender down.</summary>
/// <param name="perSecond">The rate, and also the burst size.</param>
internal sealed class FrameRateLimiter(int perSecond, TimeProvider time)
{
    private double _tokens = perSecond;
    private long _refilledAt = time.GetTimestamp();

    /// <summary>Counts a frame.</summary>
    /// <returns>How long to wait before the next one is read.</returns>
    public TimeSpan Take()
    {
        var now = time.GetTimestamp();
        _tokens = Math.Min(perSecond, _tokens + time.GetElapsedTime(_refilledAt, now).TotalSeconds * perSecond) - 1;
        _refilledAt = now;
        return _tokens >= 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(-_tokens / perSecond);
    }
}
