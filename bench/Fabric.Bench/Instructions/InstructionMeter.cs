using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Fabric.Bench;

/// <summary>
/// Counts the instructions of the threads that carry packets: the calling thread with its softirqs, the kernel's threads for deferred work, and the upcall
/// handlers of ovs-vswitchd. Agents, kube-proxy, revalidators and idle time don't count.
/// </summary>
/// <remarks>It reads processor time, so it needs <see cref="Guest.Debian"/>, where a nanosecond is an instruction.</remarks>
internal static partial class InstructionMeter
{
    private const int ThreadClock = 3; // CLOCK_THREAD_CPUTIME_ID

    /// <summary>A worker reports and frees each closed socket, if an agent has subscribed to these reports.</summary>
    private static readonly string[] s_kernelThreads = ["ksoftirqd/", "kworker/"];

    /// <param name="switches">The pids of the ovs-vswitchd processes on the path.</param>
    public static long Count(IEnumerable<int> switches, Action work)
    {
        string[] threads =
        [
            .. File.ReadAllText("/proc/2/task/2/children").Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(pid => $"/proc/{pid}")
                .Where(thread => s_kernelThreads.Any(name => IsNamed(thread, name))),
            .. switches.SelectMany(pid => Directory.GetDirectories($"/proc/{pid}/task")).Where(thread => IsNamed(thread, "handler")),
        ];
        var before = Array.ConvertAll(threads, TimeOf);
        var start = OwnTime();
        work();
        var own = OwnTime() - start;
        // Let the deferred work finish.
        Thread.Sleep(1);
        return own + threads.Zip(before, (thread, earlier) => TimeOf(thread) - earlier ?? 0).Sum();
    }

    private static bool IsNamed(string thread, string prefix) => Read($"{thread}/comm")?.StartsWith(prefix, StringComparison.Ordinal) == true;

    private static long? TimeOf(string thread) => Read($"{thread}/schedstat") is { } text ? long.Parse(text.Split(' ')[0], CultureInfo.InvariantCulture) : null;

    /// <returns>Null if the thread has ended, as idle kernel workers do.</returns>
    private static string? Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static long OwnTime() => GetTime(ThreadClock, out var time) == 0 ? time.Seconds * 1_000_000_000 + time.Nanoseconds : throw new Win32Exception();

    [LibraryImport("libc", EntryPoint = "clock_gettime", SetLastError = true)]
    private static partial int GetTime(int clock, out Timespec time);

    private readonly record struct Timespec(long Seconds, long Nanoseconds);
}
