using System.Text;
using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Makes the container runtime's CNI directories reachable by paths that are the same on every node.</summary>
/// <remarks>
/// A DaemonSet's volumes are fixed before the node's runtime is known. So an init container writes these symbolic links on the host, and the agent's container
/// mounts their targets without needing the host's root directory.
/// </remarks>
/// <param name="stateDir">The agent's state directory.</param>
public sealed class RuntimeLinks(string stateDir)
{
    /// <summary>The plugin directories of distributions. k3s uses its bundled plugins only while its built-in network is enabled.</summary>
    private static readonly string[] PluginDirectories =
        ["/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni", "/var/lib/rancher/k3s/data/cni", "/var/lib/rancher/k3s/data/current/bin"];

    private static readonly string[] IptablesPaths = ["/usr/sbin/iptables", "/sbin/iptables", "/usr/bin/iptables"];

    private string Folder => Path.Combine(stateDir, "runtime");

    /// <summary>The link to the plugin directory.</summary>
    public string BinLink => Path.Combine(Folder, "bin");

    /// <summary>The link to the configuration directory.</summary>
    public string ConfLink => Path.Combine(Folder, "conf");

    /// <summary>The file in which <see cref="HostPaths"/> records the host paths of the mounted directories.</summary>
    public string HostPathsFile => Path.Combine(Folder, "places");

    /// <summary>The file that stores <see cref="ReadDefaultNetwork"/>.</summary>
    private string NetworkFile => Path.Combine(Folder, "network");

    /// <summary>The network name that the runtime is configured to use; empty if it uses the first file by name.</summary>
    /// <exception cref="IOException">The stored name or CRI-O's configuration can't be read.</exception>
    public string ReadDefaultNetwork()
    {
        if (File.Exists(NetworkFile))
            return File.ReadAllText(NetworkFile);
        // An agent outside a container reads the runtime's configuration directly.
        var host = new HostFileSystem("");
        return !Directory.Exists(Folder) && CrioConfiguration.IsRunning(host) ? CrioConfiguration.Read(host, mounts: "").Network : "";
    }

    /// <summary>An empty marker file for <see cref="HasIptables()"/>.</summary>
    private string IptablesMarker => Path.Combine(Folder, "iptables");

    /// <summary>Whether the host has iptables, which portmap calls. An agent outside a container checks this directly.</summary>
    public bool HasIptables() => Directory.Exists(Folder) ? File.Exists(IptablesMarker) : HasIptables(new HostFileSystem(""));

    /// <summary>The directory with copies of required plugins that the runtime's own directory lacks, for the agent to install.</summary>
    public string PluginCopiesDir => Path.Combine(Folder, "plugins");

    /// <summary>Points the links to these directories, and copies missing plugins. Up-to-date files are not rewritten, and so need no disk space.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <param name="report">Receives one sentence for each finding.</param>
    /// <exception cref="IOException">A directory does not exist, or a write failed.</exception>
    public void Write(RuntimeDirectories runtime, HostFileSystem host, string mounts, Action<string> report)
    {
        report($"{runtime.Source}: plugins in {runtime.BinDir}, their configuration in {runtime.ConfDir}");
        (string OnHost, string InContainer)[] directories = [.. new[] { runtime.BinDir, runtime.ConfDir }.Select(d => (d, host.Resolve(d)
            ?? throw new IOException($"{d} does not exist; is the runtime running, and are the CNI plugins installed (containernetworking-plugins)?")))];
        Directory.CreateDirectory(PluginCopiesDir);
        EnsureSymlink(BinLink, runtime.BinDir);
        EnsureSymlink(ConfLink, runtime.ConfDir);
        HostPaths.Record(this, mounts, directories);
        AtomicFile.WriteIfChanged(NetworkFile, Encoding.UTF8.GetBytes(runtime.Network), AtomicFile.Readable);
        if (HasIptables(host))
            AtomicFile.WriteIfChanged(IptablesMarker, [], AtomicFile.Readable);
        else
            File.Delete(IptablesMarker);
        CopyIfMissing(RuntimeDirectories.Portmap, runtime.BinDir, host, report);
    }

    private void CopyIfMissing(string plugin, string binDir, HostFileSystem host, Action<string> report)
    {
        var copy = Path.Combine(PluginCopiesDir, plugin);
        if (host.Resolve($"{binDir}/{plugin}") is not null)
            return;
        if (PluginDirectories.FirstOrDefault(d => host.Resolve($"{d}/{plugin}") is not null) is { } sourceDir)
        {
            AtomicFile.WriteIfChanged(copy, File.ReadAllBytes(host.Resolve($"{sourceDir}/{plugin}")!), AtomicFile.Executable);
            report($"{plugin} is missing in {binDir}; the agent installs a copy from {sourceDir}");
        }
    }

    private static bool HasIptables(HostFileSystem host) => IptablesPaths.Any(path => host.Resolve(path) is not null);

    private static void EnsureSymlink(string link, string target)
    {
        var currentTarget = new FileInfo(link).LinkTarget;
        if (currentTarget == target)
            return;
        // A runtime creates a missing mount source as a directory, and an agent may have installed its files there.
        if (currentTarget is null && Directory.Exists(link))
            Directory.Delete(link, recursive: true);
        File.Delete(link);
        File.CreateSymbolicLink(link, target);
    }
}
