using System.Threading.RateLimiting;

namespace Fabric.HistoryServer;

/// <summary>Bounds the bytes that concurrent operations hold in memory, by making later ones wait. Thread-safe.</summary>
internal sealed class MemoryBudget(int mebibytes) : IDisposable
{
    private const int UnitBytes = 64 << 10;

    private readonly int _units = mebibytes * ((1 << 20) / UnitBytes);
    private readonly ConcurrencyLimiter _limiter = new(new() { PermitLimit = mebibytes * ((1 << 20) / UnitBytes), QueueLimit = int.MaxValue });

    public Reservation Open() => new(this);

    public void Dispose() => _limiter.Dispose();

    /// <summary>One operation's share, until it is disposed.</summary>
    internal sealed class Reservation(MemoryBudget budget) : IDisposable
    {
        private RateLimitLease? _lease;

        /// <summary>Replaces an earlier share, so that operations can't wait for each other. More than the whole budget counts as all of it.</summary>
        public async Task ResizeAsync(long bytes, CancellationToken cancellationToken)
        {
            Dispose();
            _lease = await budget._limiter.AcquireAsync((int)Math.Min(bytes / UnitBytes + 1, budget._units), cancellationToken);
        }

        public void Dispose() => _lease?.Dispose();
    }
}
