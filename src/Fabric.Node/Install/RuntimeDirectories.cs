namespace Fabric.Node.Install;

/// <summary>Where the node's container runtime looks for CNI plugins and for their configuration: paths on the host.</summary>
/// <param name="Source">The runtime, and the file or directory from which the paths were determined.</param>
public sealed record RuntimeDirectories(string Source, string BinDir, string ConfDir)
{
    /// <summary>The network name that the runtime is configured to use; empty if it uses the first file by name.</summary>
    public string Network { get; init; } = "";

    /// <summary>Reference plugins that the agent installs where they are missing. containerd calls loopback for every pod.</summary>
    internal const string Loopback = "loopback", Portmap = "portmap";

    internal const string DefaultBinDir = "/opt/cni/bin";

    private const string DefaultConfDir = "/etc/cni/net.d";

    /// <summary>Finds the runtime that runs this container.</summary>
    /// <param name="mounts">
    /// This process's <c>/proc/self/mountinfo</c>: a host may have several runtimes, and the paths of a container's own files tell them apart.
    /// </param>
    /// <exception cref="IOException">The runtime's configuration can't be read.</exception>
    public static RuntimeDirectories Find(HostFileSystem host, string mounts)
    {
        if (mounts.Contains("/containers/storage/", StringComparison.Ordinal) && CrioConfiguration.IsInstalled(host))
            return CrioConfiguration.Read(host, mounts);
        return BundledContainerd.Find(host, mounts) ?? ContainerdConfiguration.Read(host, "/etc/containerd/config.toml", mounts)
            ?? (CrioConfiguration.IsInstalled(host) ? CrioConfiguration.Read(host, mounts) : new RuntimeDirectories("defaults", DefaultBinDir, DefaultConfDir));
    }

    /// <summary>The runtime searches all of its plugin directories. Of those that can be written, this prefers the one with its other plugins.</summary>
    internal static RuntimeDirectories Of(string runtime, string file, HostFileSystem host, string mounts, string[] binDirs, string confDir)
    {
        var bin = binDirs.OrderBy(directory => host.IsReadOnly(directory, mounts))
            .ThenByDescending(directory => host.Resolve($"{directory}/{Loopback}") is not null)
            .ThenByDescending(directory => host.Resolve(directory) is not null)
            .FirstOrDefault(DefaultBinDir);
        return new RuntimeDirectories($"{runtime}, {file}", TrimTrailingSlash(bin), TrimTrailingSlash(confDir.Length > 0 ? confDir : DefaultConfDir));
    }

    private static string TrimTrailingSlash(string directory) => directory.Length > 1 ? directory.TrimEnd('/') : directory;
}
