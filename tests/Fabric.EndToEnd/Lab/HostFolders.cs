namespace Fabric.EndToEnd;

/// <summary>A lab node's directories that stand for its host's: several nodes share this machine's file system.</summary>
internal sealed class HostFolders(EndToEndNode node)
{
    /// <summary>Where the node's containerd looks for plugins.</summary>
    public string CniBin => Of("cni-bin", null);

    /// <summary>Where it looks for their configuration.</summary>
    public string CniConf => Of("cni-conf", null);

    /// <summary>What stands for the host's root directory.</summary>
    public string Root => Of("host", null);

    /// <summary>Where a volume of a pod is, by its name; it exists when this returns, unless an init container makes it.</summary>
    /// <param name="path">Where it would be on a real host; null for what is not the host's.</param>
    public string Of(string volume, string? path) => path switch
    {
        null => Directory.CreateDirectory(Path.Combine(node.Ovs.Folder, volume)).FullName,
        "/var/run/openvswitch" => node.Ovs.RunFolder,
        "/run/fabric" => Path.GetDirectoryName(node.CniSocket)!,
        // The lab's pods have their namespaces there.
        "/run/netns" => path,
        // The kernel's own are the same wherever they are read from: those of the network namespace one is in.
        _ when path.StartsWith("/proc/", StringComparison.Ordinal) => path,
        _ when path.StartsWith("/var/lib/fabric/runtime/", StringComparison.Ordinal) => Root + path,
        _ => Directory.CreateDirectory(Root + path).FullName,
    };

    /// <summary>Writes a configuration of containerd that says where it looks, as the node's own is not below <see cref="Root"/>.</summary>
    public void DescribeRuntime()
    {
        Directory.CreateDirectory(Root + CniBin);
        Directory.CreateDirectory(Root + CniConf);
        File.WriteAllText(Path.Combine(Of("", "/etc/containerd"), "config.toml"),
            $"version = 2\n[plugins.'io.containerd.grpc.v1.cri'.cni]\nbin_dir = '{CniBin}'\nconf_dir = '{CniConf}'\n");
    }
}
