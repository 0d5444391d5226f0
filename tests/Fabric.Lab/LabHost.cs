namespace Fabric.Lab;

/// <summary>
/// The file system of a node: the machine's programs, and <c>/etc</c>, <c>/opt</c>, <c>/run</c> and <c>/var</c> of its own. So several nodes
/// on one machine can each have what their paths name.
/// </summary>
/// <remarks>It is there as long as a process is in it; the directories are to be seen from outside, in <see cref="Folder"/>.</remarks>
/// <param name="folder">Where it is made; it need not exist.</param>
/// <param name="mounts">Further directories of this machine, and where they are on the node.</param>
public sealed class LabHost(string folder, params IReadOnlyList<(string Source, string Path)> mounts)
{
    private const string Script = """
        root=$1; temporary=$2; shift 2
        mkdir -p "$root"
        mount --bind "$root" "$root"
        cd "$root"
        mkdir -p dev etc old opt proc run sys var/lib var/log
        cp -a /etc/. etc
        ln -sfn /run var/run
        for name in bin lib lib32 lib64 libx32 sbin usr; do
          if [ -L "/$name" ]; then
            ln -sfn "$(readlink "/$name")" "$name"
          elif [ -d "/$name" ]; then
            mkdir -p "$name"
            mount --rbind "/$name" "$name"
          fi
        done
        for name in dev proc sys; do mount --rbind "/$name" "$name"; done
        mkdir -p ".$temporary"
        mount --bind "$temporary" ".$temporary"
        while [ "$1" != -- ]; do
          mkdir -p ".$2"
          mount --bind "$1" ".$2"
          shift 2
        done
        shift
        pivot_root . old
        umount --lazy /old
        # As systemd does; else no container can follow the mounts of its node. Nothing reaches the machine, whose mounts were left above.
        mount --make-rshared /
        exec "$@"
        """;

    /// <summary>The root directory as this machine sees it, without what is mounted there.</summary>
    public string Folder { get; } = folder;

    /// <summary>Whether it is a <see cref="LabImmutableHost"/>.</summary>
    public bool IsImmutable { get; init; }

    /// <summary>What to put before a command so that it, the same process, is the first one on the node.</summary>
    internal IReadOnlyList<string> Command =>
    [
        "unshare", "--mount", "--propagation", "private", "sh", "-ec", Script, "sh", Folder, Path.GetTempPath().TrimEnd('/'),
        .. mounts.SelectMany(m => new[] { m.Source, m.Path }), "--", .. IsImmutable ? LabImmutableHost.RuntimeCommand : [],
    ];
}
