using System.CommandLine;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;

namespace Fabric.Node.Install;

/// <summary><c>fabric-node find-runtime</c></summary>
public static class FindRuntimeCommand
{
    /// <summary>Defines the command.</summary>
    public static Command Create()
    {
        var host = new Option<string>("--host")
        {
            Description = "The directory where the host's root directory is mounted.", HelpName = "DIR", DefaultValueFactory = _ => "/",
        };
        var stateDir = new Option<string>("--state-dir")
        {
            Description = "The agent's state directory, in which the symlinks are created.", HelpName = "DIR",
            DefaultValueFactory = _ => NodeOptionSpecs.Get("state-dir").Default!,
        };
        var command = new Command("find-runtime", "Finds out where the container runtime looks for CNI plugins, and links to it in the state directory.\n\n"
            + "The agent's pod mounts these symlinks as volumes.\n\n"
            + "Example:\n  fabric-node find-runtime --host /host")
        {
            host, stateDir,
        };
        command.SetAction(parsed =>
        {
            try
            {
                var hostFiles = new HostFileSystem(parsed.GetValue(host)!.TrimEnd('/'));
                var mounts = File.ReadAllText("/proc/self/mountinfo");
                new RuntimeLinks(parsed.GetValue(stateDir)!).Write(RuntimeDirectories.Find(hostFiles, mounts), hostFiles, mounts, TextOutput.Stdout.WriteLine);
                return 0;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                TextOutput.Stderr.WriteLine($"fabric-node: {e.Message}");
                return 1;
            }
        });
        return command;
    }
}
