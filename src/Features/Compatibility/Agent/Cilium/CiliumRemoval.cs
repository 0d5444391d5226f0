using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Finds and removes what Cilium has left on this host. An interrupted removal is finished by the next one.</summary>
/// <remarks>It works in the network namespace of the calling thread.</remarks>
internal sealed class CiliumRemoval(HostDirectories directories) : IDisposable
{
    private const string FabricType = "fabric-cni";

    /// <summary>Its state directory also has mounts, such as the root cgroup, so only these entries are deleted.</summary>
    private static readonly string[] s_stateEntries = ["state", "deleteQueue", "envoy", "*.sock", "cilium.pid"];

    private readonly CiliumPlugin _cilium = new();
    private readonly LeftoverScan _scan = new(directories);

    public static string StateDirectoryOf(HostDirectories directories) => Path.Combine(directories.Run, "cilium");

    /// <summary>Without Cilium's configuration, the runtime uses the next one until Fabric has written its own.</summary>
    /// <returns>The problem and its remedy, if pods would get a network without policies in that way; else null.</returns>
    public static string? FindFallback(string? cniConfDir)
    {
        var cilium = new CiliumPlugin();
        var files = CniConfigurations.List(cniConfDir).ToList();
        var next = files is [var first, ..] && cilium.OwnsConfiguration(first) ? files.Find(file => !cilium.OwnsConfiguration(file)) : null;
        return next is not null && CniConfigurations.FirstPluginOf(next) is not (null or FabricType or "loopback")
            ? $"after Cilium's, pods would get the CNI configuration {Path.GetFileName(next)} and no policies: delete that file" : null;
    }

    /// <summary>The number of pods that are still attached to Cilium's network.</summary>
    public int CountPods() => _scan.ListLinks().Count(_cilium.IsPodDevice);

    /// <inheritdoc cref="LeftoverScan.Find"/>
    public List<Leftover> Find(IReadOnlyCollection<Cidr> clusterCidrs) => [.. _scan.Find(_cilium, clusterCidrs), .. FindState()];

    public void Dispose() => _scan.Dispose();

    private IEnumerable<Leftover> FindState()
    {
        var state = new DirectoryInfo(StateDirectoryOf(directories));
        return from pattern in state.Exists ? s_stateEntries : []
               from entry in state.GetFileSystemInfos(pattern)
               select new Leftover("state file", entry.Name, entry is DirectoryInfo folder ? () => folder.Delete(recursive: true) : entry.Delete);
    }
}
