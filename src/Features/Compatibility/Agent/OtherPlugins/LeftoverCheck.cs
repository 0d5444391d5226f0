using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The step of <c>fabric check</c> that lists what other network plugins have on a node.</summary>
internal static class LeftoverCheck
{
    private const string Name = "leftovers";

    public static CheckResult[] Run(NodeOptions options, HostInspection host)
    {
        try
        {
            using var scan = new LeftoverScan(new HostDirectories(host.CniConfDir, host.Resolve("/sys/fs/bpf"), host.Resolve("/run") ?? "/run"));
            var hasFabric = scan.ListLinks().Any(link => link.Name == GatewayLayout.Device.Value);
            if (options.Compatibility.RemovesCilium && CiliumRemoval.FindFallback(host.CniConfDir) is { } fallback)
                return [CheckResult.Fail(Name, fallback, "with Cilium's value cni.exclusive=true, Cilium renames such files")];
            var plugins = InstalledFeatures.Of<OtherPlugin>();
            CheckResult[] results =
            [
                .. from plugin in plugins
                   let found = scan.Find(plugin, options.ClusterCidrs)
                   where found.Count > 0
                   select Describe(plugin, found, options.Compatibility, hasFabric),
            ];
            return results.Length > 0 ? results : [CheckResult.Pass(Name, $"nothing of {string.Join(", ", plugins.Select(plugin => plugin.Name))}")];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetlinkException or NftablesException or SystemCallException)
        {
            return [CheckResult.Skip(Name, e.Message)];
        }
    }

    // Only a warning: if a leftover cuts pods off, the agent is not ready, and that fails a check.
    private static CheckResult Describe(OtherPlugin plugin, List<Leftover> found, CompatibilityOptions options, bool hasFabric)
    {
        var finding = $"{plugin.Name} has {Leftover.Summarize(found)}";
        return plugin switch
        {
            CiliumPlugin when options.RemovesCilium && !hasFabric => CheckResult.Pass(Name, "Cilium's are removed before the agent starts"),
            CiliumPlugin when options.RemovesCilium => CheckResult.Warn(Name, finding, "uninstall Cilium, and delete the node's agent pod"),
            FlannelPlugin when options.HasFlannelPeers && !hasFabric => CheckResult.Skip(Name, "the node has not moved from flannel yet"),
            _ => CheckResult.Warn(Name, finding, plugin.Remedy),
        };
    }
}
