using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Lab;

/// <summary>What a containerd of the lab reads: its configuration, and the image of sandboxes.</summary>
internal static class LabContainerdFiles
{
    internal const string PauseImage = "localhost/fab-pause:1";

    internal const string Busybox = "/bin/busybox";

    private static readonly Lazy<string> s_snapshotter = new(ChooseSnapshotter);

    /// <summary>The snapshotter native copies the whole image for each container, so it is used only where overlayfs can't be.</summary>
    internal static string Snapshotter => s_snapshotter.Value;

    /// <summary>Everything that it keeps is in the folder. What a container may not do is left out (AppArmor, oom_score_adj).</summary>
    /// <param name="hasHost">Whether it has a /run of its own. The pods' namespaces are there then, as on users' nodes.</param>
    internal static string Configuration(string folder, string cniBinDir, string cniConfDir, bool hasHost) => $$"""
        version = 2
        root = "{{folder}}/root"
        state = "{{folder}}/state"
        disabled_plugins = [
          "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
          "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs",
          "io.containerd.tracing.processor.v1.otlp", "io.containerd.internal.v1.tracing",
        ]
        [grpc]
          address = "{{folder}}/containerd.sock"
        [ttrpc]
          address = "{{folder}}/containerd.sock.ttrpc"
        [plugins."io.containerd.grpc.v1.cri"]
          sandbox_image = "{{PauseImage}}"
          disable_apparmor = true
          disable_tcp_service = true
          restrict_oom_score_adj = true
          netns_mounts_under_state_dir = {{(hasHost ? "false" : "true")}}
          [plugins."io.containerd.grpc.v1.cri".containerd]
            snapshotter = "{{Snapshotter}}"
            default_runtime_name = "runc"
            [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
              runtime_type = "io.containerd.runc.v2"
              [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
                Root = "{{folder}}/runc"
                SystemdCgroup = false
          [plugins."io.containerd.grpc.v1.cri".cni]
            bin_dir = "{{cniBinDir}}"
            conf_dir = "{{cniConfDir}}"

        """;

    /// <summary>Writes an image with one program, which sleeps.</summary>
    internal static void WritePauseImage(string file) =>
        WriteImage(file, PauseImage, """{"Entrypoint":["/busybox","sleep","infinity"]}""", [FileEntry(("busybox", File.OpenRead(Busybox)))]);

    /// <summary>Writes an image of one layer as <c>docker save</c> does. It closes the files' streams.</summary>
    /// <param name="settings">The member <c>config</c> of its configuration.</param>
    internal static void WriteImage(string file, string name, string settings, IEnumerable<TarEntry> entries)
    {
        // Not in memory, whose pages are expensive in a guest.
        using var layer = File.Create($"{file}.layer", 1 << 20, FileOptions.DeleteOnClose);
        Write(layer, entries);
        layer.Position = 0;
        var digest = Convert.ToHexStringLower(SHA256.HashData(layer));
        layer.Position = 0;
        var configuration = $$$"""
            {"architecture":"amd64","os":"linux","config":{{{settings}}},
            "rootfs":{"type":"layers","diff_ids":["sha256:{{{digest}}}"]}}
            """;
        var manifest = $$"""[{"Config":"config.json","RepoTags":["{{name}}"],"Layers":["layer.tar"]}]""";
        using var image = File.Create(file);
        (string, Stream)[] parts =
        [
            ("layer.tar", layer),
            ("config.json", new MemoryStream(Encoding.UTF8.GetBytes(configuration))), ("manifest.json", new MemoryStream(Encoding.UTF8.GetBytes(manifest))),
        ];
        Write(image, parts.Select(FileEntry));
    }

    /// <summary>A file that every user can read and run.</summary>
    internal static TarEntry FileEntry((string Name, Stream Content) file) => new UstarTarEntry(TarEntryType.RegularFile, file.Name)
    {
        DataStream = file.Content,
        Mode = UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute,
    };

    private static string ChooseSnapshotter() => LabCommand.Run("unshare", "--mount", "sh", "-c", """
        folder=$(mktemp -d) && cd "$folder" && mkdir lower upper work root || exit 1
        if mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay root; then umount root; echo overlayfs; else echo native; fi
        rm -r "$folder"
        """).Trim();

    private static void Write(Stream archive, IEnumerable<TarEntry> entries)
    {
        using var writer = new TarWriter(archive, TarEntryFormat.Ustar, leaveOpen: true);
        foreach (var entry in entries)
        {
            writer.WriteEntry(entry);
            entry.DataStream?.Dispose();
        }
    }
}
