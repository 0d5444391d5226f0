using Fabric.Linux.Interop;

namespace Fabric.Linux;

/// <summary>This process's limits and use of resources.</summary>
public static class ProcessLimits
{
    private const int OpenFiles = 7; // RLIMIT_NOFILE
    private const int ThreadClock = 3; // CLOCK_THREAD_CPUTIME_ID

    /// <summary>The processor time that the calling thread has used. Unlike elapsed time, it does not grow while other threads run.</summary>
    public static unsafe TimeSpan ThreadTime
    {
        get
        {
            var time = stackalloc long[2];
            return Libc.GetClockTime(ThreadClock, time) < 0 ? default : TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / 100);
        }
    }

    /// <summary>Raises the limit of open descriptors to its maximum. Some container runtimes begin with 1,024.</summary>
    /// <returns>The limit that applies now.</returns>
    public static unsafe long RaiseOpenFiles()
    {
        var limits = stackalloc long[2];
        if (Libc.GetLimit(OpenFiles, limits) < 0)
            return 0;
        var before = limits[0];
        limits[0] = limits[1];
        return Libc.SetLimit(OpenFiles, limits) < 0 ? before : limits[0];
    }
}
