using System.Net;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>A kube-apiserver and etcd for nodes whose agents run as the chart runs them.</summary>
internal sealed partial class KubernetesCluster : IAsyncDisposable
{
    public const string Namespace = "bench", ApiAddress = "198.19.255.210";

    private readonly PodNamespaces _sandboxes = new();
    private readonly Dictionary<FabricNode, (string Name, AgentMemory Memory)> _nodes = [];
    private readonly LabRelay _relay;

    public KubernetesCluster(LabUnderlay underlay)
    {
        Server = LabKubernetes.Start(ApiAddress);
        underlay.Namespace.Ip("address", "add", $"{ApiAddress}/24", "dev", LabUnderlay.Device);
        _relay = new LabRelay(underlay.Namespace, IPAddress.Parse(ApiAddress), Server.Port, Server.Port);
    }

    /// <summary>The reason to skip a benchmark that needs it, or null.</summary>
    public static string? Missing => LabKubernetes.Missing ?? LabMemoryCgroup.Missing;

    public LabKubernetes Server { get; }

    public static string StoreOf(string kubeconfig) => $"kubernetes:?namespace=fabric-system&kubeconfig={kubeconfig}";

    /// <summary>Sends the requests of the kubelet's probes and of Prometheus.</summary>
    public static void Scrape(FabricNode node) =>
        node.Node.Namespace.Run("curl", "-sS", "http://127.0.0.1:9440/readyz", "http://127.0.0.1:9440/healthz", "http://127.0.0.1:9441/metrics");

    public string NameOf(FabricNode node) => _nodes[node].Name;

    public AgentMemory MemoryOf(FabricNode node) => _nodes[node].Memory;

    /// <summary>Creates the chart's objects, except the DaemonSet.</summary>
    public void Install()
    {
        var manifests = Path.Combine(LabCheckout.Root, "k8s", "base");
        string[] files = [.. Directory.GetFiles(Path.Combine(manifests, "crds")), .. ((string[])["namespace", "rbac", "secret"]).Select(n => $"{manifests}/{n}.yaml")];
        Server.Apply(string.Join("\n---\n", files.Select(File.ReadAllText)));
        Server.Kubectl("create", "clusterrolebinding", AuditLog.Group, "--clusterrole=fabric-node", $"--group={AuditLog.Group}");
        Server.Kubectl("create", "rolebinding", AuditLog.Group, "-n", "fabric-system", "--role=fabric-node", $"--group={AuditLog.Group}");
        Server.Kubectl("create", "namespace", Namespace);
    }

    /// <summary>Creates the Node, and gives its agent the chart's options and permissions.</summary>
    public void Register(FabricNode node, string name)
    {
        _nodes[node] = (name, new AgentMemory(node));
        Server.Apply(ObjectManifests.Node(name, $"{node.Node.Address}", $"10.255.{node.Node.Index}.0/24"));
        node.Options.AddRange(
        [
            "--node-name", name, "--cluster-store", StoreOf(Server.KubeconfigFor(name, AuditLog.Group)), "--pod-cidr-source", "kubernetes",
            "--node-prefix-length", "24", "--service-cidr", "10.96.0.0/16", "--log-level", "information", "--health-address", "127.0.0.1:9440",
            "--metrics-address", ":9441", "--install-cni-bin", node.NewFolder("cni-bin"), "--install-cni-conf", node.NewFolder("cni-conf"),
        ]);
    }

    public void CreatePod(FabricNode node, string name, string app)
    {
        Server.Apply(ObjectManifests.Pod(Namespace, name, NameOf(node), app));
        node.Cni.PodUids[name] = Server.Kubectl("get", "pod", name, "-n", Namespace, "-o", "jsonpath={.metadata.uid}");
    }

    /// <summary>Creates a pod in <see cref="Namespace"/> and attaches it, as a scheduler and a kubelet would.</summary>
    public (LabNamespace Sandbox, IPAddress Address) AddPod(FabricNode node, string name, string app)
    {
        CreatePod(node, name, app);
        var sandbox = _sandboxes.Take();
        node.Cni.Add(name, sandbox);
        var address = PodAddress().Match(sandbox.Ip("-4", "address", "show", "eth0")).Groups[1].Value;
        Server.Kubectl("patch", "pod", name, "-n", Namespace, "--subresource=status", "--type=merge", "-p", ObjectManifests.PodStatus(address, $"{node.Node.Address}"));
        return (sandbox, IPAddress.Parse(address));
    }

    public void DeletePod(FabricNode node, string name, LabNamespace sandbox)
    {
        node.Cni.Del(name, sandbox);
        sandbox.Dispose();
        Server.Kubectl("delete", "pod", name, "-n", Namespace, "--force", "--wait=false");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (node, (_, memory)) in _nodes)
        {
            node.KillAgent();
            await memory.DisposeAsync();
        }
        await _relay.DisposeAsync();
        Server.Dispose();
        _sandboxes.Dispose();
    }

    [GeneratedRegex(@"inet ([\d.]+)")]
    private static partial Regex PodAddress();
}
