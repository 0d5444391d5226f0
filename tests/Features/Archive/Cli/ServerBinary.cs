using System.Diagnostics;

namespace Fabric.Cli.Tests;

/// <summary>Runs <c>fabric-history</c> as a process, for what depends on its environment or its user.</summary>
internal static class ServerBinary
{
    /// <param name="environment">It gets none of this process's variables for AWS or proxies.</param>
    /// <param name="wrapper">A command that runs it.</param>
    public static async Task<(int ExitCode, string Error)> RunAsync(Dictionary<string, string> environment, string[] wrapper, params string[] arguments)
    {
        string[] command = [.. wrapper, "dotnet", Path.Combine(AppContext.BaseDirectory, "fabric-history.dll"), .. arguments];
        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true, RedirectStandardOutput = true };
        foreach (var name in start.Environment.Keys.Where(name => name != "PATH" && !name.StartsWith("DOTNET_", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        using var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var kill = deadline.Token.Register(process.Kill);
        var error = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, error);
    }
}
