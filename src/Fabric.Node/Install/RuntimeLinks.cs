using System.Text;
using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Makes the runtime's directories reachable by paths that are the same on every node.</summary>
/// <remarks>
/// A pod's volumes are fixed before anybody has looked at the node. So an init container writes these symbolic links on the host, and the agent's container
/// mounts their targets: of the host's root directory it sees nothing else.
/// </remarks>
/// <param name="stateDir">The agent's state directory.</param>
public sealed class RuntimeLinks(string stateDir)
{
    /// <summary>Where distributions put plugins; k3s' own ones are used by k3s only as long as it has its own network.</summary>
    private static readonly string[] PluginDirectories =
        ["/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni", "/var/lib/rancher/k3s/data/cni", "/var/lib/rancher/k3s/data/current/bin"];

    private static readonly string[] IptablesPaths = ["/usr/sbin/iptables", "/sbin/iptables", "/usr/bin/iptables"];

    private string Folder => Path.Combine(stateDir, "runtime");

    /// <summary>The link to the plugin directory.</summary>
    public string Bin => Path.Combine(Folder, "bin");

    /// <summary>The link to the configuration directory.</summary>
    public string Conf => Path.Combine(Folder, "conf");

    /// <summary>The note of <see cref="HostPaths"/>.</summary>
    public string Places => Path.Combine(Folder, "places");

    /// <summary>The note of <see cref="ChosenNetwork"/>.</summary>
    private string Network => Path.Combine(Folder, "network");

    /// <summary>The name of the network that the runtime is told to give its pods; empty: the first in the order of the files' names.</summary>
    /// <exception cref="IOException">The note, or CRI-O's configuration, can't be read.</exception>
    public string ChosenNetwork()
    {
        if (File.Exists(Network))
            return File.ReadAllText(Network);
        // An agent outside of a container sees the runtime's configuration itself.
        var host = new HostTree("");
        return !Directory.Exists(Folder) && CrioConfiguration.Runs(host) ? CrioConfiguration.Read(host).Network : "";
    }

    /// <summary>An empty file that stands for <see cref="HasIptables()"/>.</summary>
    private string Iptables => Path.Combine(Folder, "iptables");

    /// <summary>Whether the host has iptables for portmap to call. An agent outside of a container looks itself.</summary>
    public bool HasIptables() => Directory.Exists(Folder) ? File.Exists(Iptables) : HasIptables(new HostTree(""));

    /// <summary>Copies of needed plugins that the runtime's own directory lacks, for the agent to install.</summary>
    public string Plugins => Path.Combine(Folder, "plugins");

    /// <summary>Points the links to these directories, and copies what is missing there. What is right already is not written, and needs no room.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <param name="report">Receives one sentence for each finding.</param>
    /// <exception cref="IOException">One of the directories is not there, or something can't be written.</exception>
    public void Write(RuntimeDirectories found, HostTree host, string mounts, Action<string> report)
    {
        report($"{found.Source}: plugins in {found.BinDir}, their configuration in {found.ConfDir}");
        (string OnHost, string Here)[] directories = [.. new[] { found.BinDir, found.ConfDir }.Select(d => (d, host.Find(d)
            ?? throw new IOException($"{d} is not there; is the runtime running, and are the CNI plugins installed (containernetworking-plugins)?")))];
        Directory.CreateDirectory(Plugins);
        Point(Bin, found.BinDir);
        Point(Conf, found.ConfDir);
        HostPaths.Note(this, mounts, directories);
        AtomicFile.Ensure(Network, Encoding.UTF8.GetBytes(found.Network), AtomicFile.Readable);
        if (HasIptables(host))
            AtomicFile.Ensure(Iptables, [], AtomicFile.Readable);
        else
            File.Delete(Iptables);
        Copy(RuntimeDirectories.Portmap, found.BinDir, host, report);
    }

    private void Copy(string plugin, string binDir, HostTree host, Action<string> report)
    {
        var copy = Path.Combine(Plugins, plugin);
        if (host.Find($"{binDir}/{plugin}") is not null)
            return;
        if (PluginDirectories.FirstOrDefault(d => host.Find($"{d}/{plugin}") is not null) is { } other)
        {
            AtomicFile.Ensure(copy, File.ReadAllBytes(host.Find($"{other}/{plugin}")!), AtomicFile.Executable);
            report($"{plugin} is missing in {binDir}; the agent puts the one of {other} there");
        }
    }

    private static bool HasIptables(HostTree host) => IptablesPaths.Any(path => host.Find(path) is not null);

    private static void Point(string link, string target)
    {
        var there = new FileInfo(link).LinkTarget;
        if (there == target)
            return;
        // A runtime makes a directory of what it is to mount and does not find, and an agent may have installed its files there.
        if (there is null && Directory.Exists(link))
            Directory.Delete(link, recursive: true);
        File.Delete(link);
        File.CreateSymbolicLink(link, target);
    }
}
