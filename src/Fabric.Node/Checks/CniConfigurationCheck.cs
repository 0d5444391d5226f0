using Fabric.Agent.Options;
using Fabric.Messages;
using Fabric.Node.Install;

namespace Fabric.Node.Checks;

/// <summary>Inspects the directories in which the container runtime looks for CNI plugins and their configuration.</summary>
internal static class CniConfigurationCheck
{
    private const string Name = "cni-configuration";

    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public static CheckResult[] Run(NodeOptions options, HostTree host, string mounts)
    {
        try
        {
            var runtime = RuntimeDirectories.Find(host, mounts);
            return [Plugins(host, runtime), Configuration(options, host, runtime)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [CheckResult.Fail(Name, $"the container runtime's configuration can't be read: {e.Message}", null)];
        }
    }

    private static CheckResult Plugins(HostTree host, RuntimeDirectories runtime)
    {
        const string Check = "cni-plugins", Loopback = RuntimeDirectories.Loopback;
        // The DaemonSet creates only the default directory.
        if (runtime.BinDir != RuntimeDirectories.DefaultBinDir && host.Find(runtime.BinDir) is null)
            return CheckResult.Fail(Check, $"the plugin directory {runtime.BinDir} ({runtime.Source}) does not exist", $"mkdir -p {runtime.BinDir}");
        return CheckResult.Pass(Check,
            host.Find($"{runtime.BinDir}/{Loopback}") is null ? $"the agent installs {Loopback} in {runtime.BinDir}" : $"{runtime.BinDir} has {Loopback}");
    }

    private static CheckResult Configuration(NodeOptions options, HostTree host, RuntimeDirectories runtime)
    {
        var own = options.Installation?.ConfName ?? NodeOptionSpecs.Named("install-cni-conf-name").Default!;
        if (host.Find(runtime.ConfDir) is { } directory && NetworkOrder.PrecedenceFault(Path.Combine(directory, own), runtime.Network) is { } reason)
            return CheckResult.Fail(Name, $"in {runtime.ConfDir}, {reason}", null);
        string[] later =
            [.. host.List(runtime.ConfDir, "*").Where(f => NetworkOrder.IsConfiguration(f) && string.CompareOrdinal(Path.GetFileName(f), own) > 0)];
        return later.Length == 0 ? CheckResult.Pass(Name, $"no other plugin in {runtime.ConfDir}")
            : CheckResult.Warn(Name, $"another plugin has {string.Join(", ", later)}", $"remove it: pods get that network whenever {own} is missing");
    }
}
