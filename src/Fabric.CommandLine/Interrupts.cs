using System.ComponentModel;
using System.Diagnostics;

namespace Fabric.CommandLine;

/// <summary>Shields a child process from Ctrl-C, which the terminal sends to the whole process group.</summary>
public static class Interrupts
{
    private const int NoSuchFile = 2;

    /// <summary>Changes how a program of PATH is started, so that it ignores SIGINT.</summary>
    /// <exception cref="Win32Exception">There is no such program.</exception>
    public static ProcessStartInfo Ignoring(ProcessStartInfo start)
    {
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, start.FileName))))
            throw new Win32Exception(NoSuchFile, "it is not in PATH");
        // .NET can set neither a child's signal dispositions nor its process group. An ignored signal stays ignored across exec.
        string[] shell = ["-c", "trap '' INT; exec \"$0\" \"$@\"", start.FileName];
        foreach (var (position, argument) in shell.Index())
            start.ArgumentList.Insert(position, argument);
        start.FileName = "/bin/sh";
        return start;
    }
}
