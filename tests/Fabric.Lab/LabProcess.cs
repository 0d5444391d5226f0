using System.Diagnostics;
using System.Globalization;

namespace Fabric.Lab;

/// <summary>Processes that are not children of this one, and so can't be waited for.</summary>
public static class LabProcess
{
    /// <summary>True while any thread of the process runs.</summary>
    /// <remarks>
    /// A killed process shows as a zombie as soon as its main thread has ended, but it holds its locks and sockets until the last thread has.
    /// </remarks>
    public static bool IsAlive(int pid)
    {
        try
        {
            return Directory.GetDirectories(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/task")).Any(IsRunningThread);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Sends SIGKILL, unless the process has already ended.</summary>
    public static void Kill(int pid)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            process.Kill();
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // It exited by itself between the decision and the signal.
        }
    }

    /// <summary>The pids of all processes.</summary>
    public static IEnumerable<int> All() => Directory.GetDirectories("/proc")
        .Select(folder => int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var pid) ? pid : 0)
        .Where(pid => pid > 0);

    public static IEnumerable<int> ChildrenOf(int parent) => All().Where(pid =>
        // proc_pid_stat(5): "pid (comm) state ppid …"; comm may itself hold parentheses.
        Read(pid, "stat") is { } stat && stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[1] == parent.ToString(CultureInfo.InvariantCulture));

    /// <summary>A file of the process's folder in /proc; null if the process has ended.</summary>
    public static string? Read(int pid, string file)
    {
        try
        {
            return File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/{file}"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static bool IsRunningThread(string folder)
    {
        try
        {
            // proc(5): "pid (comm) state …"; comm may itself hold parentheses, so look behind the last one.
            var stat = File.ReadAllText(Path.Combine(folder, "stat"));
            return stat[stat.LastIndexOf(')') + 2] is not ('Z' or 'X');
        }
        catch (IOException)
        {
            return false;
        }
    }
}
