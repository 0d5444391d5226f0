namespace Fabric.Kubernetes;

/// <summary>A token bucket. It lets requests through at a steady rate with bursts.</summary>
/// <remarks>May be used from any thread.</remarks>
/// <param name="perSecond">The sustained request rate.</param>
/// <param name="burst">The bucket's capacity.</param>
internal sealed class RequestRateLimiter(double perSecond, int burst, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly long _createdAt = time.GetTimestamp();

    // When the bucket will be full again, in seconds since its creation.
    private double _fullAtSeconds;

    /// <summary>Waits until a token is available.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        TimeSpan wait;
        lock (_gate)
        {
            var now = Now();
            _fullAtSeconds = Math.Max(_fullAtSeconds, now) + 1 / perSecond;
            wait = TimeSpan.FromSeconds(Math.Max(0, _fullAtSeconds - now - burst / perSecond));
        }
        if (wait > TimeSpan.Zero)
            await Task.Delay(wait, time, cancellationToken);
    }

    private double Now() => time.GetElapsedTime(_createdAt).TotalSeconds;
}
