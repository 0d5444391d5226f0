using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>The playground's Kubernetes cluster: its nodes, and what is installed on them.</summary>
internal sealed class PlaygroundCluster(LabCluster cluster)
{
    /// <summary>It has the cluster's DNS and the history server's volume, and the API server reaches Services through it.</summary>
    public const string SystemNode = "node1";

    /// <summary>The shop's database prefers it and other pods avoid it, so that its death has the same effect each time.</summary>
    private const string DatabaseNode = "node3";

    private const string Timeout = "--timeout=8m", InSystem = "--namespace=fabric-system";

    private readonly SortedDictionary<string, (LabNode Node, LabKubelet Kubelet)> _nodes = new(StringComparer.Ordinal);

    public LabKubernetes ControlPlane => cluster.ControlPlane;

    /// <summary>The nodes that run.</summary>
    public IReadOnlyCollection<string> Nodes => _nodes.Keys;

    public static PlaygroundCluster Start() =>
        new(LabCluster.Start(LabKubernetes.DualStackPodCidrs, LabKubernetes.DualStackServiceCidrs, hasIpv6Underlay: true));

    /// <summary>Starts nodes with the images, and waits until Kubernetes knows them.</summary>
    /// <returns>Their names.</returns>
    public async Task<IReadOnlyList<string>> AddNodesAsync(int count)
    {
        var added = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => Task.Run(StartNode)));
        foreach (var (node, kubelet) in added)
            _nodes.Add(node.Name, (node, kubelet));
        return [.. added.Select(started => started.Node.Name)];
    }

    /// <summary>Ends a node without warning, and deletes its disk. Its Node object stays.</summary>
    public void Kill(string name)
    {
        var (node, kubelet) = _nodes[name];
        // First, so that the peers get no FIN or RST from the dying processes.
        cluster.Underlay.SetConnected(node, connected: false);
        _nodes.Remove(name);
        kubelet.Dispose();
        node.Dispose();
    }

    public void InstallFabric()
    {
        var (node, kubelet) = _nodes[SystemNode];
        cluster.PrepareHistoryServer(node, kubelet);
        LabCommand.Run(PlaygroundTools.Helm,
        [
            "install", "fabric", Path.Combine(LabCheckout.Root, "charts", "fabric"), InSystem, "--create-namespace", "--values", OwnFile("values.yaml"),
            "--set", $"apiServer.host={LabCluster.ServerAddress},apiServer.port={ControlPlane.Port},options.datapath-type={LabDatapath.Default.Type}",
            "--kubeconfig", ControlPlane.AdminKubeconfig,
        ], environment: null, deadline: TimeSpan.FromMinutes(5));
        ControlPlane.Kubectl("rollout", "status", InSystem, "daemonset/fabric-node", Timeout);
        WaitUntilReady([.. Nodes]);
    }

    public void WaitUntilReady(IReadOnlyList<string> nodes) => ControlPlane.Kubectl(["wait", "--for=condition=Ready", "node", .. nodes, Timeout]);

    public void InstallDns()
    {
        ControlPlane.Apply(File.ReadAllText(OwnFile("coredns.yaml")));
        ControlPlane.Kubectl("rollout", "status", "--namespace=kube-system", "deployment/coredns", Timeout);
    }

    /// <summary>Waits until every agent has uploaded its history, and the API server reaches the history server.</summary>
    public void WaitForHistoryServer()
    {
        const string Api = "apiservice/v1alpha1.history.fabric.cni.dev";
        ControlPlane.Kubectl("wait", "--for=jsonpath={.data.tls\\.crt}", InSystem, "secret/fabric-history-server", "secret/fabric-history-agent", Timeout);
        // A kubelet updates a pod's Secret volumes when the pod changes, and otherwise only after a minute or more.
        ControlPlane.Kubectl("annotate", InSystem, "pods", "--all", "playground.fabric.cni.dev/certificates=created");
        ControlPlane.Kubectl("wait", "--for=condition=HistoryArchived", "nodenetworks", "--all", Timeout);
        ControlPlane.Kubectl("wait", "--for=create", Api, Timeout);
        ControlPlane.Kubectl("wait", "--for=condition=Available", Api, Timeout);
    }

    /// <summary>Returns when an order has passed through all of the shop.</summary>
    public void OpenShop()
    {
        ControlPlane.Kubectl("label", "node", DatabaseNode, "dedicated=db");
        ControlPlane.Kubectl("taint", "node", DatabaseNode, "dedicated=db:PreferNoSchedule");
        // Client-side, as the tutorial's reader applies it again. The customer comes last, so that the shop's history begins without failures.
        string[] apply = ["apply", "--filename", Path.Combine(LabCheckout.Root, "samples", "shop.yaml")];
        ControlPlane.Kubectl([.. apply, "--selector=app!=customer"]);
        ControlPlane.Kubectl("rollout", "status", "--namespace=shop", "deployment,statefulset", Timeout);
        ControlPlane.Kubectl(apply);
        ControlPlane.Kubectl("rollout", "status", "--namespace=shop", "deployment/customer", Timeout);
        LabWait.Until(() => ControlPlane.Kubectl("logs", "--namespace=shop", "deployment/customer", "--tail=1").Contains("db: ok", StringComparison.Ordinal),
            "the shop takes an order", TimeSpan.FromMinutes(2));
    }

    private static string OwnFile(string name) => Path.Combine(LabCheckout.Root, "tests", "Fabric.Demo", "Playground", name);

    private (LabNode Node, LabKubelet Kubelet) StartNode()
    {
        var node = LabNode.Create(cluster.Underlay);
        var kubelet = cluster.Join(node);
        kubelet.Runtime.Import(PlaygroundTools.Image, "fabric:dev");
        LabImages.LoadBusybox(kubelet.Runtime, "localhost/busybox:1");
        if (node.Name == SystemNode)
            LabImages.LoadProgram(kubelet.Runtime, "localhost/coredns:1", PlaygroundTools.CoreDns);
        ControlPlane.Kubectl("wait", "--for=create", $"node/{node.Name}", Timeout);
        return (node, kubelet);
    }
}
