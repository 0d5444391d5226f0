using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Maps the container runtime's CNI directories, as mounted in the agent's container, to their host paths for logs and reports.</summary>
/// <remarks>
/// A directory is identified by its location: the device of its file system, and its path within that file system. The location is the same on the host and in
/// every container, regardless of the mount point (proc_pid_mountinfo(5)).
/// </remarks>
public sealed class HostPaths
{
    private readonly Dictionary<string, string> _hostPaths;
    private readonly string _mounts;

    private HostPaths(Dictionary<string, string> hostPaths, string mounts) => (_hostPaths, _mounts) = (hostPaths, mounts);

    /// <summary>Reads the mapping that <see cref="Record"/> wrote. Without one, paths are not translated.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public static HostPaths Read(RuntimeLinks links, string mounts) => new(
        File.Exists(links.HostPathsFile)
            ? File.ReadAllLines(links.HostPathsFile).Select(line => line.Split('\t')).Where(parts => parts.Length == 2)
                .GroupBy(parts => parts[0]).ToDictionary(group => group.Key, group => group.First()[1])
            : [],
        mounts);

    /// <inheritdoc cref="Read(RuntimeLinks, string)"/>
    public static HostPaths Read(string stateDir) => Read(new RuntimeLinks(stateDir), File.ReadAllText("/proc/self/mountinfo"));

    /// <summary>The file's path on the host; the given path if its directory is not in the mapping.</summary>
    public string ToHostPath(string file) => LocationOf(Path.GetDirectoryName(file)!, _mounts) is { } location
        && _hostPaths.TryGetValue(location, out var directory)
        ? Path.Combine(directory, Path.GetFileName(file))
        : file;

    /// <summary>Records the directories' locations, for containers that mount only these directories.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <param name="directories">Each directory's path on the host, and its path in this process.</param>
    internal static void Record(RuntimeLinks links, string mounts, params IEnumerable<(string HostPath, string LocalPath)> directories) =>
        AtomicFile.WriteIfChanged(
            links.HostPathsFile,
            System.Text.Encoding.UTF8.GetBytes(string.Concat(directories.Select(d => $"{LocationOf(d.LocalPath, mounts)}\t{d.HostPath}\n"))),
            AtomicFile.Readable);

    /// <summary>The location of a path, according to this process's <c>/proc/self/mountinfo</c>.</summary>
    internal static string? LocationOf(string directory, string mounts) =>
        Mount.Of(directory, mounts) is { } mount ? $"{mount.Device} {mount.Root}{directory[mount.MountPoint.Length..]}" : null;
}
