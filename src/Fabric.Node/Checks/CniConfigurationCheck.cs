using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Messages;
using Fabric.Node.Install;

namespace Fabric.Node.Checks;

/// <summary>Inspects the directories in which the container runtime looks for CNI plugins and their configuration.</summary>
internal static class CniConfigurationCheck
{
    private const string Name = "cni-configuration";

    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public static CheckResult[] Run(NodeOptions options, HostFileSystem host, string mounts)
    {
        try
        {
            var runtime = RuntimeDirectories.Find(host, mounts);
            return [CheckPlugins(host, runtime), CheckConfiguration(options, host, runtime)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [CheckResult.Fail(Name, $"the container runtime's configuration can't be read: {e.Message}", null)];
        }
    }

    /// <summary>The runtime's configuration directory as a path in this process; null if it does not exist or can't be determined.</summary>
    public static string? FindConfDir(HostFileSystem host, string mounts)
    {
        try
        {
            return host.Resolve(RuntimeDirectories.Find(host, mounts).ConfDir);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Run reports it.
            return null;
        }
    }

    private static CheckResult CheckPlugins(HostFileSystem host, RuntimeDirectories runtime)
    {
        const string Check = "cni-plugins", Loopback = RuntimeDirectories.Loopback;
        // The DaemonSet creates only the default directory.
        if (runtime.BinDir != RuntimeDirectories.DefaultBinDir && host.Resolve(runtime.BinDir) is null)
            return CheckResult.Fail(Check, $"the plugin directory {runtime.BinDir} ({runtime.Source}) does not exist", $"mkdir -p {runtime.BinDir}");
        return CheckResult.Pass(Check,
            host.Resolve($"{runtime.BinDir}/{Loopback}") is null ? $"the agent installs {Loopback} in {runtime.BinDir}" : $"{runtime.BinDir} has {Loopback}");
    }

    private static CheckResult CheckConfiguration(NodeOptions options, HostFileSystem host, RuntimeDirectories runtime)
    {
        var confName = options.Installation?.ConfName ?? NodeOptionSpecs.Get("install-cni-conf-name").Default!;
        var isRemoved = HostRequirements.Of(options).RemovesConfiguration;
        if (host.Resolve(runtime.ConfDir) is { } directory
            && CniConfigPrecedence.FindFault(Path.Combine(directory, confName), runtime.Network, isRemoved) is { } reason)
            return CheckResult.Fail(Name, $"in {runtime.ConfDir}, {reason}", null);
        string[] otherFiles =
            [.. host.ListFiles(runtime.ConfDir, "*")
                .Where(f => CniConfigPrecedence.IsConfiguration(f) && string.CompareOrdinal(Path.GetFileName(f), confName) > 0)];
        return otherFiles.Length == 0 ? CheckResult.Pass(Name, $"no other plugin in {runtime.ConfDir}")
            : CheckResult.Warn(Name, $"another CNI plugin is configured in {string.Join(", ", otherFiles)}",
                $"remove it: pods get that network whenever {confName} is missing");
    }
}
