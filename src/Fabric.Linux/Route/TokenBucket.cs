namespace Fabric.Linux.Route;

/// <summary>An egress rate limit, implemented as a root tbf qdisc (tc-tbf(8)).</summary>
/// <param name="BytesPerSecond">More than 0.</param>
/// <param name="BurstBytes">The burst size: at least the device's largest packet, at most 4 GiB.</param>
public sealed record TokenBucket(long BytesPerSecond, long BurstBytes)
{
    /// <summary>A packet that would have to wait longer is dropped.</summary>
    private const double MaxLatencySeconds = 0.025;

    /// <summary>How many bytes may wait, those of the burst included.</summary>
    internal uint LimitBytes => (uint)Math.Min(uint.MaxValue, BytesPerSecond * MaxLatencySeconds + BurstBytes);
}
