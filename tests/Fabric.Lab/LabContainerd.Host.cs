using System.Globalization;

namespace Fabric.Lab;

public sealed partial class LabContainerd
{
    private const string BinDir = "/opt/cni/bin", ConfDir = "/etc/cni/net.d";

    /// <summary>Starts it on a host of its own, with the directories for CNI that runtimes have by default. They are empty, as on RKE2.</summary>
    public static LabContainerd Start(ILabNode node, LabHost host)
    {
        Directory.CreateDirectory(host.Folder + BinDir);
        Directory.CreateDirectory(host.Folder + ConfDir);
        var made = Start(node.Namespace, host, BinDir, ConfDir);
        // Where an agent looks it up. The machine's own, of which the host has a copy, may name other directories.
        var file = host.Folder + (host.IsImmutable ? "/etc/cri/containerd.toml" : "/etc/containerd/config.toml");
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.Copy(made.ConfigurationFile, file, overwrite: true);
        return made;
    }

    /// <summary>What to put before a command that shall run on its host, in the node's network.</summary>
    public IReadOnlyList<string> Enter =>
        ["nsenter", $"--net={_network.NetnsPath}", $"--mount=/proc/{_process!.Id.ToString(CultureInfo.InvariantCulture)}/ns/mnt", "--"];

    /// <summary>The cgroup above those of all its sandboxes, for a kubelet that shall put them there.</summary>
    internal string MakeCgroup() => LabContainerdRemains.MakeCgroup(Folder);

    /// <summary>What is mounted on its host is not on this machine; the kernel leads there (proc_pid_root(5)).</summary>
    /// <remarks>The link /var/run would lead to this machine's /run.</remarks>
    public string SeenFromHere(string path) =>
        _host is null ? path : $"/proc/{_process!.Id}/root{path.Replace("/var/run/", "/run/", StringComparison.Ordinal)}";
}
