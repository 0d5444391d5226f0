namespace Fabric.Node.Tests.Traffic;

/// <summary>A clock whose wall time can step, while its monotonic time does not.</summary>
internal sealed class SteppedTime(DateTimeOffset start) : TimeProvider
{
    public TimeSpan Passed { get; set; }

    public TimeSpan Offset { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Passed.Ticks;

    public override DateTimeOffset GetUtcNow() => start + Passed + Offset;
}
