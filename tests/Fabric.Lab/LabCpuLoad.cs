using System.Diagnostics;
using System.Globalization;

namespace Fabric.Lab;

/// <summary>Pods that use all processors, and containers beside them that have only their CPU requests. Cgroups weigh them as a kubelet's do.</summary>
public sealed class LabCpuLoad : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    private static readonly bool s_isV2 = File.Exists($"{Root}/cgroup.controllers");
    private static readonly string s_hierarchy = s_isV2 ? Root : $"{Root}/cpu";

    private readonly string _parent = Path.Combine(s_hierarchy, LabCleanup.UniqueName("load"));
    private readonly List<Process> _spinning = [];
    private readonly IDisposable _cleanup;

    /// <param name="requestedMillicores">What the containers of <see cref="Add"/> request together. The busy pods request the rest.</param>
    /// <param name="atMost">The load ends by itself after this time.</param>
    public LabCpuLoad(int requestedMillicores, TimeSpan atMost)
    {
        Directory.CreateDirectory(_parent);
        _cleanup = LabCleanup.Register(Remove);
        if (s_isV2)
            File.WriteAllText($"{_parent}/cgroup.subtree_control", "+cpu");
        var busy = Create("busy", Environment.ProcessorCount * 1000 - requestedMillicores);
        for (var i = 0; i < Environment.ProcessorCount; i++)
        {
            _spinning.Add(Process.Start("timeout",
                [atMost.TotalSeconds.ToString(CultureInfo.InvariantCulture), "sh", "-c", "echo $$ >\"$0\"; while :; do :; done", $"{busy}/cgroup.procs"]));
        }
    }

    /// <summary>The reason to skip a test that needs it, or null.</summary>
    public static string? Missing { get; } = File.Exists($"{s_hierarchy}/cpu.shares")
        || s_isV2 && File.ReadAllText($"{Root}/cgroup.subtree_control").Split().Contains("cpu") ? null : "the cgroup controller cpu is not available";

    public void Add(int pid, int millicores) => File.WriteAllText($"{Create($"process-{pid}", millicores)}/cgroup.procs", $"{pid}");

    public void Dispose() => _cleanup.Dispose();

    private string Create(string name, int millicores)
    {
        var (group, shares) = (Directory.CreateDirectory(Path.Combine(_parent, name)).FullName, millicores * 1024 / 1000);
        // The conversion of runc before 1.3.2.
        File.WriteAllText(Path.Combine(group, s_isV2 ? "cpu.weight" : "cpu.shares"), $"{(s_isV2 ? 1 + (shares - 2) * 9999 / 262142 : shares)}");
        return group;
    }

    private void Remove()
    {
        foreach (var process in _spinning)
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
            process.Dispose();
        }
        foreach (var group in Directory.GetDirectories(_parent))
        {
            LabCommand.Run("sh", "-c", "for pid in $(cat \"$0/cgroup.procs\"); do echo $pid >\"$1/cgroup.procs\"; done; true", group, s_hierarchy);
            LabWait.Until(() => File.ReadAllText($"{group}/cgroup.procs").Length == 0, $"{group} is empty");
            Directory.Delete(group);
        }
        Directory.Delete(_parent);
    }
}
