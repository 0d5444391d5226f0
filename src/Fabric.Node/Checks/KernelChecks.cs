using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;
using Fabric.Node.Install;

namespace Fabric.Node.Checks;

/// <summary>Checks that the kernel has the modules and features that the agent needs.</summary>
internal static class KernelChecks
{
    private const string ProbeRuleset = """
        table inet fabric-check {
            chain prerouting { type nat hook prerouting priority dstnat; fib daddr type local tcp dport 1 dnat ip to 192.0.2.1; }
            chain postrouting { type nat hook postrouting priority srcnat; ct state new masquerade; }
        }
        """;

    /// <param name="release">The kernel release, as <c>uname -r</c> prints it.</param>
    /// <param name="hasFamily">Whether the kernel has a generic netlink family.</param>
    public static CheckResult CheckModules(NodeOptions options, HostFileSystem host, string release, Func<string, bool> hasFamily)
    {
        const string Name = "kernel-modules";
        if (!DatapathTypes.IsKernel(options.DatapathType))
            return CheckResult.Pass(Name, $"Linux {release}; the userspace datapath needs no module");
        var featureModules = HostRequirements.Of(options).KernelModules;
        string[] needed =
            ["openvswitch", options.Overlay switch { OverlayKind.Geneve => "geneve", OverlayKind.Gre => "ip_gre", _ => "vxlan" }, .. featureModules];
        // Each line of these files begins with a module's path (modules.dep(5)). The kernel loads them on demand.
        var installed = ((string[])["modules.dep", "modules.builtin"]).Select(file => host.Resolve($"/lib/modules/{release}/{file}")).OfType<string>()
            .SelectMany(File.ReadLines).Select(line => Path.GetFileName(line.Split(':')[0]).Split('.')[0]).ToHashSet();
        string[] missing = [.. needed.Where(module => host.Resolve($"/sys/module/{module}") is null && !installed.Contains(module) && !IsBuiltIn(module))];
        return missing.Length == 0
            ? CheckResult.Pass(Name, $"Linux {release} has {string.Join(" and ", needed)}")
            : CheckResult.Fail(Name, $"Linux {release} lacks the module {string.Join(" and ", missing)}",
                "install your distribution's extra kernel modules"
                + (featureModules.IsEmpty ? ", or set options.datapath-type=netdev for the userspace datapath" : ""));

        // A built-in module appears in /sys/module only if it has parameters, as the tunnel modules do, and /lib/modules may be missing. So detect the others
        // by their generic netlink family.
        bool IsBuiltIn(string module) => module == "openvswitch" ? hasFamily("ovs_datapath") : featureModules.Contains(module) && hasFamily(module);
    }

    public static CheckResult CheckNftables()
    {
        const string Name = "nftables";
        try
        {
            using var nft = Linux.Nftables.Nftables.Open();
            nft.Check(ProbeRuleset);
            return CheckResult.Pass(Name, "has NAT, masquerading and route lookups");
        }
        catch (NftablesException e)
        {
            return CheckResult.Fail(Name, e.Message, "use Linux 5.2 or later with CONFIG_NFT_FIB_INET, CONFIG_NFT_NAT and CONFIG_NFT_MASQ");
        }
    }
}
