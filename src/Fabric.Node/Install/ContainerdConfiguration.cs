using Tomlyn.Model;

namespace Fabric.Node.Install;

/// <summary>Reads the CNI directories from containerd's configuration (containerd-config.toml(5)).</summary>
public static class ContainerdConfiguration
{
    private const string DefaultStateDir = "/run/containerd", DefaultImports = "/etc/containerd/conf.d/*.toml";

    /// <summary>containerd 2 creates this in its state directory at each start, and containerd 1 does not (plugins/sandbox/controller.go).</summary>
    private const string SandboxControllerDir = "io.containerd.sandbox.controller.v1.shim";

    /// <summary>The sections with CNI settings in files of version 1, 2 and 3. Within a file, the newer one wins.</summary>
    private static readonly string[] Sections = ["cri", "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.runtime"];

    /// <param name="path">The main file. containerd runs on its defaults if there is none.</param>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    /// <returns>Null if containerd's CRI plugin is disabled, as in Docker's installation.</returns>
    /// <exception cref="IOException">A file can't be read.</exception>
    public static RuntimeDirectories? Read(HostFileSystem host, string path, string mounts)
    {
        string[] bins = [];
        var conf = "";
        var main = host.ReadToml(path) ?? [];
        var isContainerd2 = IsContainerd2(host, main);
        var pending = new Queue<string>([path]);
        // Recent releases read the drop-in directory unless the main file has imports of its own.
        if (isContainerd2 && main.GetValue("imports") is null)
            Expand(host, DefaultImports).ForEach(pending.Enqueue);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        while (pending.TryDequeue(out var file))
        {
            if (!seen.Add(file) || host.ReadToml(file) is not { } toml)
                continue;
            if (toml.GetStrings("disabled_plugins").Intersect(Sections).Any())
                return null;
            foreach (var section in Sections.Select(s => toml.GetTable("plugins", s)).OfType<TomlTable>())
            {
                // containerd 1 replaces a plugin's whole section with an imported one. containerd 2 merges them key by key, whatever the files' version.
                if (!isContainerd2)
                    (bins, conf) = ([], "");
                var cni = section.GetTable("cni");
                string[] configured = [.. cni.GetStrings("bin_dirs"), .. cni.GetStrings("bin_dir")];
                bins = configured.Length > 0 ? configured : bins;
                conf = cni.GetStrings("conf_dir").FirstOrDefault(conf);
            }
            foreach (var import in toml.GetStrings("imports"))
                Expand(host, Path.GetFullPath(import, Path.GetDirectoryName(file)!)).ForEach(pending.Enqueue);
        }
        return RuntimeDirectories.Of("containerd", path, host, mounts, bins, conf);
    }

    private static bool IsContainerd2(HostFileSystem host, TomlTable main)
    {
        var stateDir = main.GetStrings("state").FirstOrDefault(DefaultStateDir);
        return main.GetValue("version") is >= 3L || host.Resolve($"{stateDir}/{SandboxControllerDir}") is not null;
    }

    private static List<string> Expand(HostFileSystem host, string pattern) =>
        pattern.Contains('*') ? [.. host.ListFiles(Path.GetDirectoryName(pattern)!, Path.GetFileName(pattern))] : [pattern];
}
