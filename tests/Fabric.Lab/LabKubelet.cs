using System.Diagnostics;
using System.Globalization;

namespace Fabric.Lab;

/// <summary>A kubelet on a host of its own, with the containerd there. Ended by <see cref="Dispose"/> and at the latest when this process exits.</summary>
public sealed class LabKubelet : IDisposable
{
    /// <summary>Where the host has the binaries of KUBEBUILDER_ASSETS.</summary>
    private const string Programs = "/opt/kubernetes";

    /// <summary>A kubelet changes these settings, which no namespace separates from the machine's. It gets copies of them.</summary>
    private const string Script = """
        exec >>/var/log/kubelet.log 2>&1 </dev/null
        for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
          cat "/proc/sys/$setting" >"/run/${setting##*/}"
          mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
        done
        exec "$@"
        """;

    private readonly Process _process;
    private readonly IDisposable _cleanup;

    private LabKubelet(LabHost host, LabContainerd runtime, Process process)
    {
        (Host, Runtime, _process) = (host, runtime, process);
        _cleanup = LabCleanup.Register(Remove);
    }

    public LabHost Host { get; }

    public LabContainerd Runtime { get; }

    /// <summary>The files with its own log and those of all containers.</summary>
    public IReadOnlyList<string> Logs =>
    [
        LogOf(Host), .. Directory.GetFiles(Directory.CreateDirectory(Host.Folder + "/var/log/pods").FullName, "*.log", SearchOption.AllDirectories),
    ];

    /// <summary>Joins the node to the cluster as a Node of its name, and starts containerd for it.</summary>
    public static LabKubelet Start(ILabNode node, LabKubernetes cluster, bool isImmutable = false)
    {
        List<(string Source, string Path)> mounts = [(LabKubernetes.Assets, Programs)];
        // Open vSwitch of a host has its sockets there.
        if (node is LabNode { Ovs: var ovs })
            mounts.Add((ovs.RunFolder, "/run/openvswitch"));
        var host = new LabHost(Path.Combine(Path.GetTempPath(), LabCleanup.UniqueName("host")), [.. mounts]) { IsImmutable = isImmutable };
        var runtime = LabContainerd.Start(node, host);
        var folder = Directory.CreateDirectory(host.Folder + "/var/lib/kubelet").FullName;
        File.WriteAllText(Path.Combine(folder, "config.yaml"), Configuration(cluster, runtime.MakeCgroup()));
        File.Copy(cluster.KubeconfigFor($"system:node:{node.Name}", "system:nodes"), Path.Combine(folder, "kubeconfig"));
        string[] command =
        [
            .. runtime.Enter, .. isImmutable ? LabImmutableHost.KubeletCommand : [], "sh", "-ec", Script, "sh",
            $"{Programs}/kubelet", "--config=/var/lib/kubelet/config.yaml", "--kubeconfig=/var/lib/kubelet/kubeconfig",
            $"--container-runtime-endpoint=unix://{runtime.Socket}", $"--hostname-override={node.Name}",
            node is LabNode { AddressV6: { } second } ? $"--node-ip={node.Address},{second}" : $"--node-ip={node.Address}",
        ];
        var process = Process.Start(command[0], command[1..]);
        File.WriteAllText(Path.Combine(runtime.Folder, "kubelet.pid"), process.Id.ToString(CultureInfo.InvariantCulture));
        return new LabKubelet(host, runtime, process);
    }

    /// <summary>Runs a script on its host.</summary>
    public string Shell(string script) =>
        LabCommand.Run(Runtime.Enter[0], [.. Runtime.Enter.Skip(1), .. Host.IsImmutable ? [LabImmutableHost.Busybox] : (string[])[], "sh", "-ec", script]);

    /// <summary>Ends it, containerd and all that they run. Pods are not detached.</summary>
    public void Dispose() => _cleanup.Dispose();

    private static string LogOf(LabHost host) => host.Folder + "/var/log/kubelet.log";

    /// <summary>Without what judges the machine: tests share it, with its swap, its memory and its disk.</summary>
    private static string Configuration(LabKubernetes cluster, string cgroup) => $$"""
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        authentication:
          anonymous: {enabled: false}
          webhook: {enabled: false}
          x509: {clientCAFile: {{cluster.CaFile}}}
        authorization: {mode: AlwaysAllow}
        cgroupDriver: cgroupfs
        cgroupRoot: {{cgroup}}
        clusterDNS: [10.96.0.10]
        clusterDomain: cluster.local
        enforceNodeAllocatable: []
        evictionHard: {memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%"}
        failSwapOn: false
        imageGCHighThresholdPercent: 100
        localStorageCapacityIsolation: false
        resolvConf: ""

        """;

    private void Remove()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Runtime.Dispose();
        LabCleanup.DeleteFolder(Host.Folder);
    }
}
