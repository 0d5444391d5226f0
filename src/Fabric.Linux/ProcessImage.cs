using System.Runtime.InteropServices;
using Fabric.Linux.Interop;

namespace Fabric.Linux;

/// <summary>The program that this process runs.</summary>
public static class ProcessImage
{
    /// <summary>Runs another program in the place of this one, with its process id, terminal and environment (execve(2)).</summary>
    /// <param name="arguments">The first one is the name that the program is called by.</param>
    /// <returns>The error. On success, the method does not return.</returns>
    public static string Replace(string program, params IEnumerable<string> arguments)
    {
        _ = Libc.Execute(program, [.. arguments, null]);
        return Marshal.GetLastPInvokeErrorMessage();
    }
}
