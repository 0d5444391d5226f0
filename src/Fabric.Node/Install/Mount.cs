namespace Fabric.Node.Install;

/// <summary>One line of <c>/proc/self/mountinfo</c> (proc_pid_mountinfo(5)).</summary>
/// <param name="Root">The mounted directory, as a path within its file system.</param>
/// <param name="IsReadOnly">Whether this mount is read-only. Another mount of the same file system may be writable.</param>
internal sealed record Mount(string Device, string Root, string MountPoint, bool IsReadOnly, bool IsFileSystemReadOnly)
{
    /// <summary>The mount that contains a directory of this process.</summary>
    public static Mount? Of(string directory, string mounts) =>
        // A later mount hides an earlier one at the same mount point.
        mounts.Split('\n').Reverse().Select(Parse).OfType<Mount>()
            .Where(mount => $"{directory}/".StartsWith($"{mount.MountPoint}/", StringComparison.Ordinal))
            .MaxBy(mount => mount.MountPoint.Length);

    private static Mount? Parse(string line) => line.Split(' ') is [_, _, var device, var root, var mountPoint, var options, .., var fileSystemOptions]
        ? new Mount(device, root.TrimEnd('/'), mountPoint.TrimEnd('/'), HasReadOnly(options), HasReadOnly(fileSystemOptions))
        : null;

    private static bool HasReadOnly(string options) => options.Split(',').Contains("ro");
}
