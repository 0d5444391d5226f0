using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.Node.Options;

namespace Fabric.Node.Checks;

/// <summary>Finds other plugins' configurations where the container runtime looks for Fabric's.</summary>
internal static class CniConfigurationCheck
{
    private const string Name = "cni-configuration";

    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public static CheckResult Run(NodeOptions options, HostTree host, string mounts)
    {
        try
        {
            var runtime = RuntimeDirectories.Find(host, mounts);
            var own = options.Installation?.ConfName ?? NodeOptionSpecs.Named("install-cni-conf-name").Default!;
            if (host.Find(runtime.ConfDir) is { } directory && NetworkOrder.PassedOver(Path.Combine(directory, own), runtime.Network) is { } reason)
                return CheckResult.Fail(Name, $"in {runtime.ConfDir}, {reason}", null);
            string[] later =
                [.. host.List(runtime.ConfDir, "*").Where(f => NetworkOrder.IsConfiguration(f) && string.CompareOrdinal(Path.GetFileName(f), own) > 0)];
            return later.Length == 0 ? CheckResult.Pass(Name, $"no other plugin in {runtime.ConfDir}")
                : CheckResult.Warn(Name, $"another plugin has {string.Join(", ", later)}", $"remove it: pods get that network whenever {own} is missing");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return CheckResult.Fail(Name, $"the container runtime's configuration can't be read: {e.Message}", null);
        }
    }
}
