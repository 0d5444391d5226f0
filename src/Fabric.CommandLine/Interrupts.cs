using System.ComponentModel;
using System.Diagnostics;

namespace Fabric.CommandLine;

/// <summary>Shields a child process from the signals that go to the whole process group: Ctrl-C, and the SIGTERM of timeout(1).</summary>
public static class Interrupts
{
    private const int NoSuchFile = 2;

    /// <summary>Changes how a program of PATH is started, so that it has a session of its own.</summary>
    /// <exception cref="Win32Exception">There is no such program.</exception>
    public static ProcessStartInfo Ignoring(ProcessStartInfo start)
    {
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, start.FileName))))
            throw new Win32Exception(NoSuchFile, "it is not in PATH");
        // .NET can't set a child's process group. setsid(1) does not fork here, so the process keeps its id.
        start.ArgumentList.Insert(0, start.FileName);
        start.FileName = "setsid";
        return start;
    }
}
