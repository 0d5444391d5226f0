using Fabric.Actors;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds backward steps of the wall clock, which would prolong DNS answers.</summary>
/// <remarks>A forward step is taken as it is: after a suspension, that time has really passed.</remarks>
internal sealed class ClockWatch(TimeProvider time)
{
    /// <summary>The wall clock's time when the monotonic clock was 0.</summary>
    private DateTimeOffset _origin = DateTimeOffset.MinValue;

    /// <returns>The wall clock, and how far it has stepped back since the last call.</returns>
    public (DateTimeOffset Now, TimeSpan? StepBack) Read()
    {
        // With a monotonic reading on each side, a pause of the process does not look like a step.
        var (before, now, after) = (time.GetElapsedTime(0), time.GetUtcNow(), time.GetElapsedTime(0));
        var (earliest, latest) = (now - after, now - before);
        TimeSpan? step = _origin - latest > HlcClock.StepThreshold ? _origin - latest : null;
        if (step is not null || earliest > _origin)
            _origin = earliest;
        return (now, step);
    }
}
