using System.Text;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>
/// A Kubernetes cluster of real parts: control plane, and two nodes with kubelet, containerd and Open vSwitch each. Fabric is installed on
/// it from the shipped manifests.
/// </summary>
public class KubeletLab : IAsyncLifetime
{
    /// <summary>Its classes run one after the other: the machine has one way to a lab's nodes.</summary>
    public const string Users = "kubelets";

    internal const string ServerAddress = LabCluster.ServerAddress;

    internal const string ClusterCidr = "10.244.0.0/16";

    private const string Agent = "daemonset/fabric-node";

    private readonly List<IDisposable> _made = [];
    private readonly List<LabKubelet> _kubelets = [];
    private readonly List<ILabNode> _nodes = [];
    private LabCluster? _cluster;

    public IReadOnlyList<LabKubelet> Kubelets => _kubelets;

    public IReadOnlyList<ILabNode> Nodes => _nodes;

    public LabKubernetes Cluster => _cluster!.ControlPlane;

    public LabUnderlay Underlay => _cluster!.Underlay;

    protected virtual string PodCidrs => ClusterCidr;

    protected virtual string? ServiceCidrs => null;

    protected virtual bool HasIpv6Underlay => false;

    protected virtual bool HasImmutableHosts => false;

    /// <summary>The reason to skip its tests, or null.</summary>
    protected virtual string? Missing => LabRequirements.Missing ?? LabKubernetes.MissingForNodes ?? LabContainerd.Missing
        ?? ImageLab.MissingImage ?? LabKubeProxy.Missing(KubeProxyMode.Nftables);

    public Task InitializeAsync()
    {
        if (Missing is not null)
            return Task.CompletedTask;
        _cluster = LabCluster.Start(PodCidrs, ServiceCidrs, HasIpv6Underlay, ServerArguments);
        for (var i = 0; i < 2; i++)
            AddNode();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        _made.Reverse();
        foreach (var thing in _made)
            thing.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    /// <summary>
    /// Applies a manifest of k8s/, with the lab's datapath, which is all that is different here, and waits until the agents are
    /// rolled out.
    /// </summary>
    public void Install(string name = "fabric.yaml")
    {
        var manifest = Manifest.Read(name);
        var options = manifest.Options;
        if (!options.Contains("datapath-type:", StringComparison.Ordinal))
            options += $"datapath-type: {LabDatapath.Default.Type}\n";
        var overlay = Directory.CreateDirectory(Path.Combine(Cluster.Folder, "overlay")).FullName;
        File.Copy(manifest.Path, Path.Combine(overlay, "fabric.yaml"), overwrite: true);
        File.WriteAllText(Path.Combine(overlay, "kustomization.yaml"), "resources: [fabric.yaml]\npatches: [{path: options.yaml}]\n");
        File.WriteAllText(Path.Combine(overlay, "options.yaml"), new JsonObject
        {
            ["apiVersion"] = "v1",
            ["kind"] = "ConfigMap",
            ["metadata"] = new JsonObject { ["name"] = "fabric-node", ["namespace"] = "fabric-system" },
            ["data"] = new JsonObject { ["fabric.yaml"] = options },
        }.ToJsonString());
        Cluster.Kubectl("apply", "--server-side", "-k", overlay);
        WaitForAgents();
    }

    /// <summary>Joins one more node to the cluster.</summary>
    public void AddNode()
    {
        var node = Keep(NewNode(Underlay));
        StartProxy(node);
        var kubelet = Keep(_cluster!.Join(node, HasImmutableHosts));
        Load(kubelet.Runtime);
        _nodes.Add(node);
        _kubelets.Add(kubelet);
    }

    /// <summary>Prepares the first node for the chart's history server.</summary>
    public void PrepareHistoryServer() => _cluster!.PrepareHistoryServer(Nodes[0], Kubelets[0]);

    /// <summary>One by one, because kubectl does not wait for the creation of several objects.</summary>
    public void WaitForNodeObjects() => _nodes.ForEach(node => Cluster.Kubectl("wait", "--for=create", $"node/{node.Name}", "--timeout=120s"));

    /// <summary>Waits until every node has a ready agent of the newest template.</summary>
    public void WaitForAgents() => Cluster.Kubectl("rollout", "status", "--namespace=fabric-system", Agent, "--timeout=180s");

    /// <summary>Once the nodes are ready: for each node, and there for each name, an attached pod of the DaemonSet of that name.</summary>
    public async Task<IReadOnlyList<LabSandbox>> PodsAsync(params IReadOnlyList<string> names)
    {
        Cluster.Kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=60s");
        foreach (var name in names)
            Cluster.Apply(Workload(name));
        foreach (var name in names)
            Cluster.Kubectl("rollout", "status", $"daemonset/{name}", "--timeout=120s");
        var pods = new List<LabSandbox>();
        foreach (var kubelet in Kubelets)
        {
            var there = await Task.WhenAll((await kubelet.Runtime.PodsAsync()).Select(kubelet.Runtime.PodAsync));
            pods.AddRange(names.Select(n => there.Single(
                p => p is { Namespace: "default", IsReady: true } && p.Name.StartsWith($"{n}-", StringComparison.Ordinal))));
        }
        return pods;
    }

    /// <summary>The ready pods whose names begin so, once there are that many.</summary>
    internal async Task<IReadOnlyList<LabSandbox>> RunningAsync(string prefix, int count = 1, string? ns = null)
    {
        var pods = new List<LabSandbox>();
        await LabWait.UntilAsync(async () =>
        {
            pods.Clear();
            foreach (var runtime in Kubelets.Select(kubelet => kubelet.Runtime))
                pods.AddRange(await runtime.ReadyPodsAsync());
            pods.RemoveAll(pod => !pod.IsReady || !pod.Name.StartsWith(prefix, StringComparison.Ordinal) || ns is not null && pod.Namespace != ns);
            return pods.Count == count;
        }, $"{count} pods {prefix} run", TimeSpan.FromMinutes(2));
        return pods;
    }

    /// <summary>Runs a test's body; its failure tells what the cluster knows and what agents and kubelets logged last.</summary>
    public async Task TestAsync(Func<Task> body)
    {
        Skip.If(Missing is not null, Missing);
        try
        {
            await body();
        }
        catch (Exception e)
        {
            var text = new StringBuilder(e.Message).Append('\n').Append(Cluster.Kubectl("get", "nodes,pods,events", "-A", "-o", "wide"));
            foreach (var log in Kubelets.SelectMany(k => k.Logs))
                text.Append("\n--- ").Append(log).Append(" ---\n").AppendJoin('\n', File.ReadLines(log).TakeLast(40));
            throw new EndToEndException(text.ToString(), e);
        }
    }

    /// <summary>Further arguments of the API server.</summary>
    protected virtual IReadOnlyList<string> ServerArguments => [];

    protected virtual ILabNode NewNode(LabUnderlay underlay) => LabNode.Create(underlay);

    /// <summary>Lets the node reach the API by its Service.</summary>
    protected virtual void StartProxy(ILabNode node) => Keep(new LabKubeProxy(node, KubeProxyMode.Nftables)).Program(
        [new KubeProxyService("default/kubernetes:https", LabKubernetes.ServiceAddress, 443, new KubeProxyEndpoint(ServerAddress, Cluster.Port, "outside"))]);

    /// <summary>Gives a node the images that its pods need.</summary>
    protected virtual void Load(LabContainerd runtime) => runtime.Import(Shipped.AgentImage, Manifest.Read().Image);

    private static string Workload(string name) => $$$"""
        apiVersion: apps/v1
        kind: DaemonSet
        metadata: {name: {{{name}}}, namespace: default}
        spec:
          selector: {matchLabels: {app: {{{name}}}}}
          template:
            metadata: {labels: {app: {{{name}}}}}
            spec:
              # With 0, the API would delete a pod before the kubelet has detached it.
              terminationGracePeriodSeconds: 1
              containers: [{name: idle, image: "{{{LabContainerd.IdleImage}}}", imagePullPolicy: Never}]
        """;

    private T Keep<T>(T thing)
        where T : IDisposable
    {
        _made.Add(thing);
        return thing;
    }
}
