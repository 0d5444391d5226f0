using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>Removes what a demo made, whether this one or one that was kept or killed.</summary>
/// <remarks>
/// Namespaces are known by their prefix, processes by their program and the demo's folder in their command line: not by
/// what a process remembers, so that nothing is left after a SIGKILL either.
/// </remarks>
internal static class Belongings
{
    private static readonly string[] Programs = ["fabric-node", "ovs-vswitchd", "ovsdb-server", "etcd"];

    private static readonly TimeSpan EndWithin = TimeSpan.FromSeconds(60);

    /// <summary>Null if another demo holds the lock, which the kernel releases when its process ends.</summary>
    public static FileStream? TryLock()
    {
        try
        {
            return new FileStream(Places.LockFile, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Ends the processes, deletes the namespaces with all that is in them, and the folder.</summary>
    /// <returns>How many things there were.</returns>
    public static int RemoveAll()
    {
        var pids = LabProcess.All().Where(IsOurs).ToList();
        Kill(pids);
        var namespaces = Namespaces();
        // Pods before nodes: the node's end of a pod's link goes with the pod's.
        foreach (var name in namespaces.OrderByDescending(n => n.Length))
            LabCommand.Run("ip", "netns", "delete", name);
        var folder = Directory.Exists(Places.Folder);
        if (folder)
            Directory.Delete(Places.Folder, recursive: true);
        return pids.Count + namespaces.Count + (folder ? 1 : 0);
    }

    /// <summary>Kills the processes, and waits until they have ended.</summary>
    public static void Kill(List<int> pids)
    {
        pids.ForEach(LabProcess.Kill);
        if (!SpinWait.SpinUntil(() => pids.TrueForAll(p => !LabProcess.IsAlive(p)), EndWithin))
            throw new DemoException($"processes {string.Join(", ", pids.Where(LabProcess.IsAlive))} do not end");
    }

    public static List<string> Namespaces() => Directory.Exists(Places.NamespaceFolder)
        ? [.. Directory.GetFiles(Places.NamespaceFolder, Places.Prefix + "*").Select(f => Path.GetFileName(f))]
        : [];

    private static bool IsOurs(int pid) => LabProcess.Read(pid, "cmdline")?.Split('\0') is { } words
        && Programs.Contains(Path.GetFileName(words[0])) && words.Any(w => w.Contains(Places.Folder + "/", StringComparison.Ordinal));
}
