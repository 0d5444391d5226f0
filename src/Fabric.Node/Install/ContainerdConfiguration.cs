using Tomlyn.Model;

namespace Fabric.Node.Install;

/// <summary>Reads the CNI directories from containerd's configuration (containerd-config.toml(5)).</summary>
public static class ContainerdConfiguration
{
    /// <summary>The sections with CNI settings: for containerd 2, for containerd 1, and for files of version 1.</summary>
    private static readonly string[] Sections = ["io.containerd.cri.v1.runtime", "io.containerd.grpc.v1.cri", "cri"];

    /// <param name="path">The main file. containerd runs on its defaults if there is none.</param>
    /// <returns>Null if containerd's CRI plugin is disabled, as in Docker's installation.</returns>
    /// <exception cref="IOException">A file can't be read.</exception>
    public static RuntimeDirectories? Read(HostFileSystem host, string path)
    {
        string[] bins = [];
        var conf = "";
        long? version = null;
        var pending = new Queue<string>([path]);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        while (pending.TryDequeue(out var file))
        {
            if (!seen.Add(file) || host.ReadToml(file) is not { } toml)
                continue;
            version ??= toml.GetValue("version") as long? ?? 1;
            if (toml.GetStrings("disabled_plugins").Intersect(Sections).Any())
                return null;
            foreach (var section in Sections.Select(s => toml.GetTable("plugins", s)).OfType<TomlTable>())
            {
                // Before containerd 2, which introduced version 3, an imported section replaced the earlier section entirely.
                if (version < 3)
                    (bins, conf) = ([], "");
                var cni = section.GetTable("cni");
                string[] configured = [.. cni.GetStrings("bin_dirs"), .. cni.GetStrings("bin_dir")];
                bins = configured.Length > 0 ? configured : bins;
                conf = cni.GetStrings("conf_dir").FirstOrDefault(conf);
            }
            foreach (var import in toml.GetStrings("imports"))
            {
                var full = Path.GetFullPath(import, Path.GetDirectoryName(file)!);
                foreach (var imported in full.Contains('*') ? host.ListFiles(Path.GetDirectoryName(full)!, Path.GetFileName(full)) : [full])
                    pending.Enqueue(imported);
            }
        }
        return RuntimeDirectories.Of("containerd", path, host, bins, conf);
    }
}
