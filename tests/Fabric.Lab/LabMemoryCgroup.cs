using System.Globalization;

namespace Fabric.Lab;

/// <summary>A memory cgroup of version 1 or 2, such as a container has. All amounts are in bytes.</summary>
public sealed class LabMemoryCgroup : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    private static readonly bool s_isV2 = File.Exists($"{Root}/cgroup.controllers");

    /// <summary>In version 2, a cgroup with processes can't have children with controllers.</summary>
    private static readonly string s_parent = s_isV2 ? Root
        : $"{Root}/memory{File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3)).FirstOrDefault(fields => fields[1] == "memory")?[2]}";

    private readonly string _folder = Directory.CreateDirectory(Path.Combine(s_parent, LabCleanup.UniqueName("memory"))).FullName;
    private readonly IDisposable _cleanup;

    public LabMemoryCgroup() => _cleanup = LabCleanup.Register(Remove);

    /// <summary>The reason to skip what needs it, or null.</summary>
    public static string? Missing { get; } = File.Exists($"{s_parent}/memory.usage_in_bytes")
        || s_isV2 && File.ReadAllText($"{Root}/cgroup.subtree_control").Split().Contains("memory") ? null : "the cgroup controller memory is not available";

    /// <summary>Put this before a command to run it in the cgroup.</summary>
    public IReadOnlyList<string> Launcher => ["sh", "-c", "echo $$ >\"$0\" && exec \"$@\"", $"{_folder}/cgroup.procs"];

    /// <summary>As cAdvisor computes it for the kubelet: all that is charged, kernel memory too, less the inactive page cache.</summary>
    public long WorkingSet => Number(File.ReadAllText($"{_folder}/memory.{(s_isV2 ? "current" : "usage_in_bytes")}")) - Statistic("inactive_file");

    public long Anonymous => Statistic(s_isV2 ? "anon" : "rss");

    public long ActivePageCache => Statistic("active_file");

    /// <summary>Kills the processes that are still in it.</summary>
    public void Dispose() => _cleanup.Dispose();

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private long Statistic(string name) => Number(File.ReadLines($"{_folder}/memory.stat").Select(line => line.Split(' ')).First(pair => pair[0] == name)[1]);

    private void Remove()
    {
        foreach (var pid in File.ReadAllLines($"{_folder}/cgroup.procs"))
            LabProcess.Kill((int)Number(pid));
        LabWait.Until(() => File.ReadAllText($"{_folder}/cgroup.procs").Length == 0, $"{_folder} is empty");
        Directory.Delete(_folder);
    }
}
