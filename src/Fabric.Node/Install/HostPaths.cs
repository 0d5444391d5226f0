using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Tells what the runtime's directories are called on the host, for logs and reports of an agent that has them mounted elsewhere.</summary>
/// <remarks>
/// A directory is known by its place: the device of its file system, and its path in that. The host and all its containers see the same place, wherever
/// they have mounted it (proc_pid_mountinfo(5)).
/// </remarks>
public sealed class HostPaths
{
    private const int DeviceField = 2, RootField = 3, PointField = 4;

    private readonly Dictionary<string, string> _names;
    private readonly string _mounts;

    private HostPaths(Dictionary<string, string> names, string mounts) => (_names, _mounts) = (names, mounts);

    /// <summary>Reads what <see cref="Note"/> has written; without a note every path is called what it is here.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public static HostPaths Read(RuntimeLinks links, string mounts) => new(
        File.Exists(links.Places)
            ? File.ReadAllLines(links.Places).Select(line => line.Split('\t')).Where(parts => parts.Length == 2)
                .GroupBy(parts => parts[0]).ToDictionary(same => same.Key, same => same.First()[1])
            : [],
        mounts);

    /// <inheritdoc cref="Read(RuntimeLinks, string)"/>
    public static HostPaths Read(string stateDir) => Read(new RuntimeLinks(stateDir), File.ReadAllText("/proc/self/mountinfo"));

    /// <summary>The file's path on the host; the path itself if its directory is none that was noted.</summary>
    public string Of(string file) => PlaceOf(Path.GetDirectoryName(file)!, _mounts) is { } place && _names.TryGetValue(place, out var directory)
        ? Path.Combine(directory, Path.GetFileName(file))
        : file;

    /// <summary>Notes the places of directories, for containers that see only these.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <param name="directories">Each directory's path on the host, and where this process has it.</param>
    internal static void Note(RuntimeLinks links, string mounts, params IEnumerable<(string OnHost, string Here)> directories) =>
        AtomicFile.Ensure(
            links.Places,
            System.Text.Encoding.UTF8.GetBytes(string.Concat(directories.Select(d => $"{PlaceOf(d.Here, mounts)}\t{d.OnHost}\n"))),
            AtomicFile.Readable);

    /// <summary>The place of a path of this process, by its <c>/proc/self/mountinfo</c>.</summary>
    internal static string? PlaceOf(string directory, string mounts) =>
        // Of two file systems at one point, the later covers the earlier.
        mounts.Split('\n').Reverse().Select(line => line.Split(' '))
            .Where(mount => mount.Length > PointField && $"{directory}/".StartsWith($"{mount[PointField].TrimEnd('/')}/", StringComparison.Ordinal))
            .MaxBy(mount => mount[PointField].Length) is { } nearest
            ? $"{nearest[DeviceField]} {nearest[RootField].TrimEnd('/')}{directory[nearest[PointField].TrimEnd('/').Length..]}"
            : null;
}
