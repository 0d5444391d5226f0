using System.Text.RegularExpressions;

namespace Fabric.Node.Install;

/// <summary>Finds the configuration of a containerd that a Kubernetes distribution runs itself.</summary>
/// <remarks>
/// A file alone proves nothing, because it may be left over from an earlier installation. So this container's own files must be in that containerd's root
/// directory too. The mounts show that directory's full path, or only the part below the mount point of its file system.
/// </remarks>
internal static partial class BundledContainerd
{
    private const string MicroK8sData = "/var/snap/microk8s/current";

    /// <summary>The default data directories of k3s and RKE2.</summary>
    private static readonly string[] RancherDataDirs = ["/var/lib/rancher/k3s", "/var/lib/rancher/rke2"];

    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <returns>Null if no such containerd runs this container.</returns>
    /// <exception cref="IOException">The configuration can't be read.</exception>
    public static RuntimeDirectories? Find(HostFileSystem host, string mounts)
    {
        var found = FilesOf(host, mounts).Where(file => host.Resolve(file) is not null).Select(file => ContainerdConfiguration.Read(host, file, mounts))
            .FirstOrDefault(directories => directories is not null);
        return found is null ? null : found with { BinDir = WithoutRevision(found.BinDir), ConfDir = WithoutRevision(found.ConfDir) };
    }

    private static IEnumerable<string> FilesOf(HostFileSystem host, string mounts)
    {
        // The parent directories of containerd's root and state directories.
        string[] parents = [.. ContainerdDirectory().Matches(mounts).Select(match => match.Groups["parent"].Value).Distinct()];
        foreach (var parent in parents)
        {
            if (parent.EndsWith("/agent", StringComparison.Ordinal))
                yield return $"{parent}/etc/containerd/config.toml";
            if (parent.EndsWith("/microk8s/common/var/lib", StringComparison.Ordinal))
                yield return $"{MicroK8sData}/args/containerd.toml";
            // Canonical Kubernetes keeps etc and var/lib in one base directory.
            if (parent.EndsWith("/var/lib", StringComparison.Ordinal) && parent != "/var/lib")
                yield return $"{parent[..^"/var/lib".Length]}/etc/containerd/config.toml";
            // k0s unpacks its programs into its data directory, which may have any name.
            if (parent.EndsWith("/k0s", StringComparison.Ordinal) || host.Resolve($"{parent}/bin/containerd") is not null)
                yield return "/etc/k0s/containerd.toml";
        }
        foreach (var dataDir in parents.Any(parent => parent.EndsWith("/agent", StringComparison.Ordinal)) ? RancherDataDirs : [])
            yield return $"{dataDir}/agent/etc/containerd/config.toml";
        // Talos has no other runtime for pods. Its /etc/containerd belongs to the containerd of its system services.
        yield return "/etc/cri/containerd.toml";
    }

    /// <summary>A snap refresh copies MicroK8s' data to a new revision's directory, and deletes the old one later.</summary>
    private static string WithoutRevision(string directory) => MicroK8sRevision().Replace(directory, MicroK8sData);

    [GeneratedRegex(@"(?<parent>/[^\s:=,]+)/containerd/io\.containerd\.")]
    private static partial Regex ContainerdDirectory();

    [GeneratedRegex(@"^/var/snap/microk8s/x?\d+(?=/)")]
    private static partial Regex MicroK8sRevision();
}
