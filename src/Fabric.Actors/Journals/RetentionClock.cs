namespace Fabric.Actors;

/// <summary>The time by which recorded data expires. A deletion can't be undone, so a step of the wall clock counts only after it has lasted a day.</summary>
/// <remarks>Any thread may call it.</remarks>
public sealed class RetentionClock
{
    /// <summary>A smaller step counts at once.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(5);

    public static readonly TimeSpan ConfirmationTime = TimeSpan.FromDays(1);

    /// <summary>A time that is stored every few minutes is this recent after an ordinary restart.</summary>
    private static readonly TimeSpan s_restartTolerance = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private (DateTimeOffset Time, long Timestamp) _trusted;
    private (TimeSpan Offset, long Timestamp) _step;

    /// <param name="lastTrusted">The last <see cref="RetentionTime.Trusted"/> of an earlier process. Null trusts the wall clock as it is now.</param>
    public RetentionClock(TimeProvider time, DateTimeOffset? lastTrusted = null)
    {
        _time = time;
        _trusted = (lastTrusted ?? time.GetUtcNow(), time.GetTimestamp());
    }

    /// <summary>Continues from a time that an earlier process has stored at intervals. A longer pause may be a wrong clock, and counts as a step.</summary>
    public static RetentionClock Resume(TimeProvider time, DateTimeOffset? stored) => new(time, time.GetUtcNow() - stored > s_restartTolerance ? stored : null);

    /// <summary>Continues from a journal's last compaction. Its newest events may already have the time of a wrong clock.</summary>
    public static RetentionClock Resume(TimeProvider time, JournalExtent journal) => Resume(time, journal.CompactedAt ?? journal.FirstTime);

    public RetentionTime Read()
    {
        lock (_gate)
        {
            var (wall, timestamp) = (_time.GetUtcNow(), _time.GetTimestamp());
            var expected = _trusted.Time + _time.GetElapsedTime(_trusted.Timestamp, timestamp);
            var offset = wall - expected;
            if ((offset - _step.Offset).Duration() > Tolerance)
                _step = (offset, timestamp);
            if (offset.Duration() > Tolerance && _time.GetElapsedTime(_step.Timestamp, timestamp) < ConfirmationTime)
                return new RetentionTime(wall, expected);
            (_trusted, _step) = ((wall, timestamp), (TimeSpan.Zero, timestamp));
            return new RetentionTime(wall, wall);
        }
    }
}

/// <param name="Trusted">What the wall clock would show without its unconfirmed steps.</param>
public readonly record struct RetentionTime(DateTimeOffset Wall, DateTimeOffset Trusted)
{
    /// <summary>The time from which ages are measured.</summary>
    public DateTimeOffset Earliest => Wall < Trusted ? Wall : Trusted;
}
