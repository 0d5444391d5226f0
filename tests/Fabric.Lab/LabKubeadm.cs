namespace Fabric.Lab;

/// <summary>kube-proxy as kubeadm installs it, in mode nftables, with an image made of this machine's programs.</summary>
public static class LabKubeadm
{
    private const string Nft = "/usr/sbin/nft";

    /// <summary>The reason to skip a test that needs it, or null.</summary>
    public static string? Missing => LabKubernetes.MissingWith("kubeadm", "kube-proxy");

    private static string Program => Path.Combine(LabKubernetes.Assets, "kubeadm");

    private static string Version => LabCommand.Run(Program, "version", "-o", "short").Trim();

    /// <summary>Gives a node kube-proxy's image.</summary>
    public static void LoadKubeProxy(LabContainerd runtime)
    {
        var proxy = Path.Combine(LabKubernetes.Assets, "kube-proxy");
        var libraries = LabCommand.Run("ldd", Nft).Split([' ', '\t', '\n']).Where(word => word.StartsWith('/'));
        (string, Stream)[] files =
            [("usr/local/bin/kube-proxy", File.OpenRead(proxy)), .. libraries.Append(Nft).Select(file => (file[1..], (Stream)File.OpenRead(file)))];
        LabImages.Load(runtime, $"localhost/kube-proxy:{Version}", """{"Env":["PATH=/usr/sbin"]}""", files.Select(LabContainerdFiles.FileEntry));
    }

    public static void InstallKubeProxy(LabKubernetes cluster, string clusterCidr)
    {
        var (file, server) = (Path.Combine(cluster.Folder, "kubeadm.yaml"), new Uri(cluster.Url));
        // The limits of conntrack are the whole machine's, so kube-proxy leaves them alone.
        File.WriteAllText(file, $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: {advertiseAddress: {{server.Host}}, bindPort: {{server.Port}}}
            nodeRegistration: {name: control-plane, criSocket: "unix://{{cluster.Folder}}/unused.sock"}
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: {{Version}}
            imageRepository: localhost
            networking: {podSubnet: "{{clusterCidr}}"}
            ---
            apiVersion: kubeproxy.config.k8s.io/v1alpha1
            kind: KubeProxyConfiguration
            mode: nftables
            conntrack: {maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
            """);
        LabCommand.Run(Program, "init", "phase", "addon", "kube-proxy", "--config", file, "--kubeconfig", cluster.AdminKubeconfig);
        cluster.Kubectl("rollout", "status", "--namespace=kube-system", "daemonset/kube-proxy", "--timeout=180s");
    }

    /// <summary>
    /// Creates the Pod object that a kubeadm cluster has for its controller manager. It is never scheduled: the lab runs that program itself.
    /// </summary>
    public static void DescribeControllerManager(LabKubernetes cluster, string clusterCidr)
    {
        var file = WriteConfiguration(cluster, clusterCidr);
        var folder = Path.GetDirectoryName(file)!;
        LabCommand.Run(Program, ["init", "phase", "control-plane", "controller-manager", "--config", file, "--dry-run"],
            new Dictionary<string, string> { ["KUBEADM_INIT_DRYRUN_DIR"] = folder });
        var pod = File.ReadAllText(Directory.GetFiles(folder, "kube-controller-manager.yaml", SearchOption.AllDirectories).Single());
        cluster.Kubectl("wait", "--for=create", "--namespace=kube-system", "serviceaccount/default", "--timeout=120s");
        cluster.Apply(pod.Replace("\nspec:\n", "\nspec:\n  schedulingGates: [{name: lab.example/never}]\n", StringComparison.Ordinal));
    }

    /// <summary>Creates the ConfigMap <c>kubeadm-config</c>.</summary>
    public static void UploadConfiguration(LabKubernetes cluster, string clusterCidr) => LabCommand.Run(
        Program, "init", "phase", "upload-config", "kubeadm", "--config", WriteConfiguration(cluster, clusterCidr), "--kubeconfig", cluster.AdminKubeconfig);

    private static string WriteConfiguration(LabKubernetes cluster, string clusterCidr)
    {
        var file = Path.Combine(Directory.CreateDirectory(Path.Combine(cluster.Folder, "kubeadm")).FullName, "config.yaml");
        File.WriteAllText(file, $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: {advertiseAddress: {{new Uri(cluster.Url).Host}}}
            nodeRegistration: {name: control-plane, criSocket: "unix://{{cluster.Folder}}/unused.sock"}
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: {{Version}}
            imageRepository: localhost
            networking: {podSubnet: "{{clusterCidr}}"}
            """);
        return file;
    }
}
