namespace Fabric.Lab;

/// <summary>
/// Scripts that turn a <see cref="LabHost"/> into one like Talos: its root is read-only, it has no program except the container runtime, and its kubelet
/// sees only some of its directories. Both scripts end by running their arguments.
/// </summary>
internal static class LabImmutableHost
{
    /// <summary>The lab's own shell. It is in no PATH of the host.</summary>
    public const string Busybox = "/var/lab/busybox";

    private const string HostScript = """
        mkdir -p /var/lab/usr/bin /var/lab/usr/lib/modules /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers /etc/cni
        cp /bin/busybox /var/lab
        mount --make-rprivate /
        for directory in /var /opt /run /etc/cni /var/lib/kubelet; do mount --rbind "$directory" "$directory"; done
        cd /var/lab/usr
        cp -a /usr/lib64 .
        for path in /usr/lib/*-linux-gnu; do mkdir ".${path#/usr}"; mount --bind -o ro "$path" ".${path#/usr}"; done
        for program in containerd containerd-shim-runc-v2 runc; do touch "bin/$program"; mount --bind "$(command -v "$program")" "bin/$program"; done
        cd /
        mount --rbind /var/lab/usr /usr
        for directory in / /usr; do /var/lab/busybox mount -o remount,bind,ro "$directory"; done
        /var/lab/busybox mount -o remount,bind,noexec /etc/cni
        /var/lab/busybox mount --make-rshared /
        exec "$@"
        """;

    /// <summary>The kubelet checks and creates hostPath volumes in its own root, so the runtime finds them missing on the host.</summary>
    private const string KubeletScript = """
        mount --make-slave /var
        mkdir -p /var/lab/kubelet
        mount --bind /var/lab/kubelet /var/lab/kubelet
        cd /var/lab/kubelet
        mkdir -p bin etc var
        cp ../busybox bin
        for program in sh cat mount umount; do ln -s busybox "bin/$program"; done
        cp /etc/passwd /etc/group /etc/hosts etc
        ln -s usr/lib lib
        ln -s usr/lib64 lib64
        ln -s /run var/run
        for path in /dev /proc /sys /run /usr /etc/cni /var/lib/kubelet /var/log /opt/kubernetes "$1"; do
          mkdir -p ".$path"
          mount --rbind "$path" ".$path"
        done
        mount -o remount,bind,ro /var/lab/kubelet/etc/cni
        shift
        exec chroot . "$@"
        """;

    /// <summary>What to put before containerd. Talos removes these capabilities from it, and so from privileged containers too.</summary>
    public static IReadOnlyList<string> RuntimeCommand => ["setpriv", "--bounding-set=-sys_module,-sys_boot", "sh", "-ec", HostScript, "sh"];

    /// <summary>What to put before the kubelet, on the host.</summary>
    public static IReadOnlyList<string> KubeletCommand =>
        [Busybox, "unshare", "--mount", "--propagation", "shared", Busybox, "sh", "-ec", KubeletScript, "sh", Path.GetTempPath().TrimEnd('/')];
}
