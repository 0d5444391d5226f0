namespace Fabric.Archive;

/// <summary>Limits how often a warning is logged that every agent, or anything that reaches a port, can cause. Thread-safe.</summary>
public sealed class WarningLimiter(TimeProvider time)
{
    private const int MaxPerWindow = 5;

    private static readonly TimeSpan s_window = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private DateTimeOffset _windowStart;
    private int _count;

    public bool TryAcquire()
    {
        lock (_gate)
        {
            if (time.GetUtcNow() is var now && (now - _windowStart).Duration() >= s_window)
                (_windowStart, _count) = (now, 0);
            return ++_count <= MaxPerWindow;
        }
    }
}
