using System.Runtime.InteropServices;

namespace Fabric.Bench;

/// <summary>The processor time of the current thread, without the periods in which it plays the API server or checks the result.</summary>
internal sealed partial class WorkMeter
{
    private const int ThreadCpuClock = 3;

    private TimeSpan _excluded;
    private TimeSpan? _pausedAt;

    public TimeSpan Elapsed => (_pausedAt ?? ReadThreadTime()) - _excluded;

    public void Pause() => _pausedAt ??= ReadThreadTime();

    public void Resume()
    {
        if (_pausedAt is { } at)
            (_excluded, _pausedAt) = (_excluded + ReadThreadTime() - at, null);
    }

    public T Exclude<T>(Func<T> work)
    {
        Pause();
        var result = work();
        Resume();
        return result;
    }

    private static TimeSpan ReadThreadTime() => ClockGetTime(ThreadCpuClock, out var time) == 0
        ? TimeSpan.FromTicks(time.Seconds * TimeSpan.TicksPerSecond + time.Nanoseconds / TimeSpan.NanosecondsPerTick)
        : throw new InvalidOperationException("the thread's processor time can't be read");

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, out TimeSpec time);

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
