using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A writer's hybrid logical clock: each reading exceeds the one before and that of every event it has adopted.</summary>
/// <remarks>
/// Kulkarni et al., Logical Physical Clocks, 2014. All time comes from the <see cref="TimeProvider"/>. Any thread may call it.
/// Two faults are reported instead of hidden: a remote clock that is far ahead, and a wall clock that has jumped.
/// </remarks>
public sealed class HlcClock
{
    /// <summary>A remote reading further ahead than this is not adopted, or one wrong clock would move all others.</summary>
    public static readonly TimeSpan MaxSkew = TimeSpan.FromSeconds(5);

    /// <summary>A larger jump of the wall clock against the monotonic clock counts as a clock step. Slewing stays below it.</summary>
    public static readonly TimeSpan StepThreshold = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private Hlc _last;
    private DateTimeOffset _wall;
    private long _timestamp;

    /// <param name="last">The newest HLC in the writer's journal, so that readings grow across restarts.</param>
    public HlcClock(TimeProvider time, Hlc last)
    {
        ArgumentNullException.ThrowIfNull(time);
        _time = time;
        _last = last;
        _wall = time.GetUtcNow();
        _timestamp = time.GetTimestamp();
    }

    public TimeProvider Time => _time;

    /// <summary>The newest reading that was given out or adopted.</summary>
    public Hlc Last
    {
        get
        {
            lock (_gate)
                return _last;
        }
    }

    /// <summary>
    /// A reading for a new event: the wall clock's millisecond, or one past the last reading if the wall clock is not ahead of that.
    /// </summary>
    public HlcReading Next()
    {
        lock (_gate)
        {
            var (wall, step) = ReadWall();
            var now = new Hlc(wall.ToUnixTimeMilliseconds(), 0);
            _last = now > _last ? now : _last.Next();
            return new HlcReading(_last, wall, step);
        }
    }

    /// <summary>Advances the clock to the timestamp of an event that is being applied.</summary>
    /// <returns>
    /// How far the timestamp is ahead of the wall clock, if that exceeds <see cref="MaxSkew"/>; otherwise null. Such a timestamp does not advance the
    /// clock. The caller still applies the event, and reports the skew.
    /// </returns>
    public TimeSpan? Observe(Hlc observed)
    {
        lock (_gate)
        {
            // This does not call ReadWall, because a step found here would go unreported.
            var ahead = observed.UnixMilliseconds - _time.GetUtcNow().ToUnixTimeMilliseconds();
            if (ahead > MaxSkew.TotalMilliseconds && observed > _last)
                return TimeSpan.FromMilliseconds(ahead);
            if (observed > _last)
                _last = observed;
            return null;
        }
    }

    /// <summary>Adopts a reading from the writer's own journal, however far ahead it is: new readings must exceed it.</summary>
    public void Resume(Hlc stored)
    {
        lock (_gate)
        {
            if (stored > _last)
                _last = stored;
        }
    }

    private (DateTimeOffset Wall, TimeSpan? Step) ReadWall()
    {
        var wall = _time.GetUtcNow();
        var timestamp = _time.GetTimestamp();
        var step = wall - _wall - _time.GetElapsedTime(_timestamp, timestamp);
        (_wall, _timestamp) = (wall, timestamp);
        return (wall, step.Duration() > StepThreshold ? step : null);
    }
}

/// <summary>The clock's reading for one event.</summary>
/// <param name="Wall">The wall clock as it was read for this event.</param>
/// <param name="ClockStep">
/// How far the wall clock has jumped since the previous reading (negative: backwards), for a ClockStepped event; null if it has not.
/// </param>
public readonly record struct HlcReading(Hlc Hlc, DateTimeOffset Wall, TimeSpan? ClockStep);
