namespace Fabric.Node.Install;

/// <summary>Reads the CNI directories from CRI-O's configuration (crio.conf(5), crio.conf.d(5)).</summary>
public static class CrioConfiguration
{
    private const string Folder = "/etc/crio";

    /// <summary>CRI-O's default socket (crio.conf(5), listen).</summary>
    private const string Socket = "/var/run/crio/crio.sock";

    /// <summary>Whether CRI-O runs on the host.</summary>
    public static bool Runs(HostTree host) => host.Find(Socket) is not null;

    /// <summary>Whether CRI-O is installed.</summary>
    public static bool IsThere(HostTree host) => host.Find(Folder) is not null;

    /// <exception cref="IOException">A file can't be read.</exception>
    public static RuntimeDirectories Read(HostTree host)
    {
        string[] bins = [];
        var (conf, chosen) = ("", "");
        foreach (var file in host.List($"{Folder}/crio.conf.d", "*").Prepend($"{Folder}/crio.conf"))
        {
            if (host.ReadToml(file) is not { } toml || toml.Table("crio", "network") is not { } network)
                continue;
            bins = network.Texts("plugin_dirs") is { Length: > 0 } given ? given : bins;
            conf = network.Texts("network_dir").FirstOrDefault(conf);
            // An empty string resets the value from an earlier file.
            chosen = network.Value("cni_default_network") as string ?? chosen;
        }
        return RuntimeDirectories.Of("CRI-O", Folder, host, bins, conf) with { Network = chosen };
    }
}
