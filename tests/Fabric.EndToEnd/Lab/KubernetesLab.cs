using System.Globalization;
using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Nodes of a Kubernetes cluster: an API server that they reach over their underlay, and a Node object for each.</summary>
/// <remarks>With kube-apiserver, each agent has its node's identity and the chart's roles. A write that the admission policies refuse fails the test.</remarks>
/// <param name="isStore">Whether the cluster's journal and leases are in the API too.</param>
public abstract class KubernetesLab(int nodeCount, bool isStore, params (string Name, string Value)[] options)
    : EndToEndLab(nodeCount, [("lease-duration", "3s"), .. options])
{
    public const string StartupTaint = "fabric.cni.dev/starting";

    protected const string ServerAddress = "10.90.0.210";

    private readonly string? _serviceCidrs = options.FirstOrDefault(o => o.Name == "service-cidr").Value;
    private readonly string _startupTaint = options.FirstOrDefault(o => o.Name == "startup-taint").Value ?? "";
    private LabApi? _server;
    private LabRelay? _relay;
    private int _reportedRefusals;

    /// <summary>The API as an administrator has it.</summary>
    public IKubernetesApi Api => Server.Admin;

    public LabApi Server => _server!;

    /// <summary>The nodes' way to the API server.</summary>
    public LabRelay Way => _relay!;

    protected override string? Missing => base.Missing ?? (LabKubernetes.Missing is null ? HelmTool.Missing : null);

    /// <summary>What the cluster's allocator gives a node.</summary>
    public static string PodCidrOf(EndToEndNode node) => string.Create(CultureInfo.InvariantCulture, $"10.244.{100 + node.Lab.Index}.0/24");

    /// <summary>Makes the node's Node object as kubelet and kube-controller-manager would.</summary>
    public async Task PutNodeAsync(EndToEndNode node)
    {
        await Api.CreateAsync(NodeObject.Resource, new NodeObject(
            new ObjectMeta(node.Lab.Name), new NodeSpec([.. PodCidrsOf(node)], [new Taint(StartupTaint, null, "NoSchedule")])), default);
        await Api.PatchAsync(NodeObject.Resource, null, node.Lab.Name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""
            {"status": {"addresses": [{"type": "Hostname", "address": "{{{node.Lab.Name}}}"}, {"type": "InternalIP", "address": "{{{node.Lab.Address}}}"}],
              "capacity": {"pods": "110"}, "allocatable": {"pods": "110"},
              "conditions": [{"type": "NetworkUnavailable", "status": "True", "reason": "NoRouteCreated", "message": "no network yet"}]}}
            """)), "status", default);
    }

    /// <summary>A Pod as the API has it, for the container that a lab's pod stands for.</summary>
    public Task<PodObject> PutPodAsync(EndToEndNode node, string name, params (string Key, string Value)[] annotations)
    {
        Server.Apply($$$"""
            apiVersion: v1
            kind: Pod
            metadata:
              name: {{{name}}}
              namespace: default
              annotations: { {{{string.Join(", ", annotations.Select(a => $"{a.Key}: \"{a.Value}\""))}}} }
            spec:
              nodeName: {{{node.Lab.Name}}}
              containers: [{name: main, image: none}]
            """);
        return Api.GetAsync(PodObject.Resource, "default", name, default);
    }

    /// <summary>Creates a virtual network that admits the namespace <c>default</c>, and waits until it exists.</summary>
    /// <param name="spec">The other fields of its spec, as YAML on one line.</param>
    public Task CreateNetworkAsync(string name, string spec)
    {
        Server.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: Network
            metadata: {name: {{{name}}} }
            spec: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}, {{{spec}}} }
            """);
        return LabWait.UntilAsync(
            async () => (await Api.GetAsync(NetworkObject.Resource, null, name, default)).Status?.Vni is not null, $"{name} exists", TimeSpan.FromSeconds(90));
    }

    /// <summary>Attaches a pod for a Pod object, and reports it as running, as the kubelet does.</summary>
    public async Task<Pod> RunPodAsync(EndToEndNode node, PodObject created)
    {
        var (pod, meta) = (node.NewPod(), created.Metadata);
        pod.CniArgs = $"K8S_POD_NAMESPACE={meta.Namespace};K8S_POD_NAME={meta.Name};K8S_POD_UID={meta.Uid}";
        await pod.AddAsync();
        var status = Encoding.UTF8.GetBytes($$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}"} }""");
        await Api.PatchAsync(PodObject.Resource, meta.Namespace, meta.Name!, new ApiPatch.Merge(status), "status", default);
        return pod;
    }

    protected virtual IEnumerable<string> PodCidrsOf(EndToEndNode node) => [PodCidrOf(node)];

    /// <summary>The path of the kubeconfig with which a node's agent reaches the API.</summary>
    protected virtual string KubeconfigOf(EndToEndNode node, string user) => Server.AgentKubeconfig(node.Lab.Name);

    protected override void StartStore(LabUnderlay underlay)
    {
        _server = LabApi.Start(ServerAddress, Path.Combine(AppContext.BaseDirectory, "crds"), serviceCidrs: _serviceCidrs);
        _server.Real?.Apply(HelmTool.Run($"options: {{startup-taint: '{_startupTaint}'}}\nbgp: {{passwordSecrets: [bgp]}}",
            "template", HelmTool.Chart, "--namespace=fabric-system", "--show-only=templates/rbac.yaml", "--show-only=templates/admission-policy.yaml"));
        underlay.Namespace.Ip("address", "add", $"{ServerAddress}/24", "dev", LabUnderlay.Device);
        _relay = new LabRelay(underlay.Namespace, IPAddress.Parse(ServerAddress), _server.Port, _server.Endpoint);
    }

    protected override void Prepare(EndToEndNode node)
    {
        var kubeconfig = KubeconfigOf(node, $"agent-{node.Lab.Name}");
        node.Options[isStore ? "cluster-store" : "kubernetes"] = isStore ? $"kubernetes:?kubeconfig={kubeconfig}" : kubeconfig;
        node.Options.Remove("underlay-address");
        Task.Run(() => PutNodeAsync(node)).GetAwaiter().GetResult();
    }

    protected override void Verify()
    {
        var refusals = (Server.Real?.RefusedAgentWrites() ?? []).Skip(_reportedRefusals).ToList();
        _reportedRefusals += refusals.Count;
        Assert.True(refusals.Count == 0, $"the admission policies refused these writes of agents:\n{string.Join('\n', refusals.Distinct())}");
    }

    protected override void StopStore()
    {
        _relay?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _server?.Dispose();
    }
}
