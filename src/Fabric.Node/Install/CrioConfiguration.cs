namespace Fabric.Node.Install;

/// <summary>Reads the CNI directories from CRI-O's configuration (crio.conf(5), crio.conf.d(5)).</summary>
public static class CrioConfiguration
{
    private const string Folder = "/etc/crio";

    /// <summary>CRI-O's default socket (crio.conf(5), listen).</summary>
    private const string Socket = "/var/run/crio/crio.sock";

    /// <summary>Whether CRI-O runs on the host.</summary>
    public static bool IsRunning(HostFileSystem host) => host.Resolve(Socket) is not null;

    /// <summary>Whether CRI-O is installed.</summary>
    public static bool IsInstalled(HostFileSystem host) => host.Resolve(Folder) is not null;

    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <exception cref="IOException">A file can't be read.</exception>
    public static RuntimeDirectories Read(HostFileSystem host, string mounts)
    {
        string[] bins = [];
        var (conf, defaultNetwork) = ("", "");
        foreach (var file in host.ListFiles($"{Folder}/crio.conf.d", "*").Prepend($"{Folder}/crio.conf"))
        {
            if (host.ReadToml(file) is not { } toml || toml.GetTable("crio", "network") is not { } network)
                continue;
            bins = network.GetStrings("plugin_dirs") is { Length: > 0 } configured ? configured : bins;
            conf = network.GetStrings("network_dir").FirstOrDefault(conf);
            // An empty string resets the value from an earlier file.
            defaultNetwork = network.GetValue("cni_default_network") as string ?? defaultNetwork;
        }
        return RuntimeDirectories.Of("CRI-O", Folder, host, mounts, bins, conf) with { Network = defaultNetwork };
    }
}
