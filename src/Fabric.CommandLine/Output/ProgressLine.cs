using System.Diagnostics;
using System.Globalization;

namespace Fabric.CommandLine.Output;

/// <summary>Shows the elapsed time and the bytes read when a query takes longer than a second. The line is cleared before the result is printed.</summary>
/// <remarks>Writes only to standard error, and only if that is a terminal. A process has one terminal and one query. Thread-safe.</remarks>
public static class ProgressLine
{
    private const string Clear = "\r\u001b[K";

    private static readonly TimeSpan s_initialDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromMilliseconds(500);
    // Smaller amounts do not indicate progress in reading a journal.
    private const long MinReportedBytes = 1 << 20;

    private static readonly Lock s_lock = new();
    private static Timer? s_timer;
    private static bool s_isShown;

    /// <summary>What a command has done so far, shown instead of the bytes read.</summary>
    public static string? Detail { get; set; }

    public static void Begin()
    {
        if (Console.IsErrorRedirected)
            return;
        var (began, readBefore) = (Stopwatch.GetTimestamp(), BytesRead());
        lock (s_lock)
            s_timer = new Timer(_ => Show(Stopwatch.GetElapsedTime(began), BytesRead() - readBefore), null, s_initialDelay, s_refreshInterval);
    }

    public static void End()
    {
        lock (s_lock)
        {
            s_timer?.Dispose();
            s_timer = null;
            Hide();
        }
    }

    /// <summary>Writes one line to standard error, in place of the progress line.</summary>
    public static void WriteMessage(string line)
    {
        lock (s_lock)
        {
            Hide();
            TextOutput.Stderr.WriteLine(line);
        }
    }

    private static void Show(TimeSpan elapsed, long read)
    {
        lock (s_lock)
        {
            // The callback may have started before the timer was disposed.
            if (s_timer is null)
                return;
            var detail = Detail ?? (read >= MinReportedBytes ? $"{Humanize.Bytes(read)} read" : null);
            Console.Error.Write(string.Create(CultureInfo.InvariantCulture, $"{Clear}{elapsed.TotalSeconds:0} s{(detail is null ? "" : $", {detail}")} …"));
            s_isShown = true;
        }
    }

    private static void Hide()
    {
        if (s_isShown)
            Console.Error.Write(Clear);
        s_isShown = false;
    }

    /// <summary>All bytes that this process has read from files and sockets (proc(5), rchar); 0 if the kernel does not count them.</summary>
    private static long BytesRead()
    {
        const string Counter = "rchar: ";
        try
        {
            return File.ReadLines("/proc/self/io").FirstOrDefault(l => l.StartsWith(Counter, StringComparison.Ordinal)) is { } line
                && long.TryParse(line.AsSpan(Counter.Length), CultureInfo.InvariantCulture, out var bytes) ? bytes : 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
