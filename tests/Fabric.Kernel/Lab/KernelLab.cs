using System.Net;
using System.Text.RegularExpressions;

namespace Fabric.Kernel;

/// <summary>
/// Two dual-stack nodes on the kernel datapath, started once for all tests, because an agent's start is expensive in the guest. The first node
/// serves Services itself; the second is the default installation, with the real kube-proxy. Each has a client pod and a server pod.
/// </summary>
/// <remarks>A test awaits the state that it needs, and undoes what would disturb others, so the tests run in any order.</remarks>
public sealed partial class KernelLab : EndToEndLab
{
    /// <summary>Of the servers in pods, on nodes and outside.</summary>
    internal const int Port = 8080;

    private const string ClusterCidrs = "10.244.0.0/16,fd00:10:244::/48";

    private static readonly string? s_adminKubeconfig = Environment.GetEnvironmentVariable("LAB_ADMIN_KUBECONFIG");
    private static readonly string? s_kubeProxy = Environment.GetEnvironmentVariable("LAB_KUBE_PROXY");

    private readonly Stack<IDisposable> _made = [];
    private readonly Dictionary<EndToEndNode, (Pod Client, Pod Server)> _pods = [];
    private readonly Dictionary<Pod, Service> _services = [];
    private LabRelay? _relay;
    private Pod? _kubeProxyClient;
    private int _podCount;

    public KernelLab()
        : base(2, ("cluster-cidr", ClusterCidrs), ("service-cidr", "10.96.0.0/16,fd00:10:96::/112"), ("pod-cidr-source", "kubernetes"),
            ("underlay-address", ""), ("bfd", "on"), ("log-drops", "all"), ("localhost-nodeports", "on"), ("lease-duration", "60s"), ("log-level", "information")) =>
        HasIpv6Underlay = true;

    internal ApiClient Api { get; private set; } = null!;

    /// <summary>A machine beside the nodes, which has no route to pods.</summary>
    internal LabNamespace Outside => Underlay.Namespace;

    protected override LabDatapath Datapath => LabDatapath.Kernel;

    protected override string? Missing => base.Missing ?? (s_adminKubeconfig is null ? "needs the API server of scripts/test-kernel.sh" : null);

    /// <summary>The node whose Services this proxy serves.</summary>
    internal EndToEndNode NodeOf(ServiceProxy proxy)
    {
        Skip.If(proxy == ServiceProxy.KubeProxy && s_kubeProxy is null, "KUBEBUILDER_ASSETS has no kube-proxy");
        return proxy == ServiceProxy.Fabric ? First : Second;
    }

    internal EndToEndNode PeerOf(EndToEndNode node) => node == First ? Second : First;

    /// <summary>Has the label <c>app=client</c>, and answers as <c>client</c>.</summary>
    internal Pod ClientOn(EndToEndNode node) => _pods[node].Client;

    /// <summary>Has the label <c>app=server</c>, and answers as <see cref="ServerName"/>.</summary>
    internal Pod ServerOn(EndToEndNode node) => _pods[node].Server;

    internal static string ServerName(EndToEndNode node) => $"server-{node.Lab.Name}";

    /// <summary>A pod whose connections kube-proxy translates: it has a second link, which leads to its node's host and not to the bridge.</summary>
    internal async Task<Pod> KubeProxyClientAsync()
    {
        if (_kubeProxyClient is not null)
            return _kubeProxyClient;
        var pod = await AddPodAsync(Second, "kube-proxy-client");
        _made.Push(pod.Namespace);
        Second.Namespace.Run("sh", "-ec", $"""
            ip link add bypass up mtu 1400 type veth peer name eth1 mtu 1400 netns {pod.Namespace.Name}
            ip address add 169.254.7.1/32 dev bypass
            ip address add fe80::1/64 dev bypass nodad
            """);
        pod.Namespace.Run("sh", "-ec", $"""
            ip link set eth1 up
            ip address add fe80::2/64 dev eth1 nodad
            ip route add default via 169.254.7.1 dev eth1 onlink src {pod.Address} table 7
            ip route add default via fe80::1 dev eth1 src {pod.AddressV6} table 7
            ip -4 rule add table 7
            ip -6 rule add table 7
            """);
        // Replies return by a mark, because the agent takes a route to one of its pods for another plugin's.
        Second.Namespace.Run("sh", "-ec", $$"""
            ip route add default dev bypass table 7
            ip route add default via fe80::2 dev bypass table 7
            ip -4 rule add fwmark 7 table 7
            ip -6 rule add fwmark 7 table 7
            nft -f - <<END
            table inet bypass {
                chain in { type filter hook prerouting priority mangle; iif bypass ct mark set 7; ct mark 7 ct direction reply meta mark set 7; }
                chain own { type route hook output priority mangle; ct mark 7 ct direction reply meta mark set 7; }
                chain out { type nat hook postrouting priority srcnat + 1; ct mark 7 oifname != "{{EndToEndNode.Gateway}}" masquerade; }
            }
            END
            """);
        return _kubeProxyClient = pod;
    }

    /// <summary>A NodePort Service with this one endpoint, which tests share.</summary>
    internal async Task<Service> ServiceOfAsync(Pod endpoint) =>
        _services.TryGetValue(endpoint, out var known) ? known : _services[endpoint] = await Service.CreateAsync(this, [endpoint], "NodePort");

    /// <summary>Adds a pod as scheduler, runtime and kubelet do, with a server that answers as <paramref name="answer"/>.</summary>
    /// <param name="extra">As <see cref="Pod.Extra"/>.</param>
    /// <param name="annotations">In YAML's flow style.</param>
    internal async Task<Pod> AddPodAsync(EndToEndNode node, string app, string? answer = null, string extra = "{}", string annotations = "")
    {
        var name = $"{app}-{Interlocked.Increment(ref _podCount)}";
        var known = await Api.CreateAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: {app: {{app}} }, annotations: { {{annotations}} } }
            spec: {nodeName: {{node.Lab.Name}}, containers: [{name: main, image: none}]}
            """);
        var pod = node.NewPod(ipv6: true, extra);
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={known.Uid}";
        await pod.AddAsync();
        await known.SetStatusAsync($$"""{"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]}""");
        if (answer is not null)
            Serve(pod.Namespace, answer, pod.Address, pod.AddressV6);
        return pod;
    }

    /// <summary>Runs a test, which also fails if the kernel refuses a datapath flow meanwhile.</summary>
    internal Task RunAsync(Func<Task> body) => TestAsync(async () =>
    {
        var before = Nodes.Select(node => node.Ovs.VswitchdLog.Length).ToList();
        await body();
        foreach (var (node, start) in Nodes.Zip(before))
        {
            if (RefusedFlow().Match(node.Ovs.VswitchdLog, start) is { Success: true } refusal)
                Assert.Fail($"ovs-vswitchd of {node.Lab.Name}: {refusal}");
        }
    });

    protected override void StartStore(LabUnderlay underlay)
    {
        Api = new ApiClient(s_adminKubeconfig!);
        ServiceLab.MakeOutside(underlay, ipv6: true);
        // The server has the same address outside the lab's namespaces.
        var server = new IPEndPoint(IPAddress.Parse(Api.Server.Host), Api.Server.Port);
        underlay.Namespace.Ip("address", "add", $"{server.Address}/24", "dev", LabUnderlay.Device);
        _relay = new LabRelay(underlay.Namespace, server.Address, server.Port, server);
    }

    protected override void Prepare(EndToEndNode node)
    {
        var template = File.ReadAllText(Environment.GetEnvironmentVariable("LAB_AGENT_KUBECONFIG")!);
        var kubeconfig = Path.ChangeExtension(node.LogFile, "kubeconfig");
        File.WriteAllText(kubeconfig, template.Replace("NODE_NAME", node.Lab.Name, StringComparison.Ordinal));
        node.Options["cluster-store"] = $"kubernetes:?kubeconfig={kubeconfig}";
        node.Options["services"] = node.Lab.Index == 1 ? "all" : "pods";
        // Without rate limits, each ICMP error that a test provokes is sent.
        node.Namespace.Run("sh", "-ec", $"""
            ip route add default via {ServiceLab.Outside}
            ip route add default via {ServiceLab.OutsideV6}
            echo 0 > /proc/sys/net/ipv4/icmp_ratelimit
            echo 0 > /proc/sys/net/ipv6/icmp/ratelimit
            """);
        Task.Run(() => RegisterAsync(node)).GetAwaiter().GetResult();
    }

    protected override async Task PrepareAsync()
    {
        if (s_kubeProxy is not null)
        {
            _made.Push(AgentProcess.Start(Second.Namespace, Path.Combine(Second.Ovs.Folder, "kube-proxy.log"), new Dictionary<string, string>
            {
                ["kubeconfig"] = s_adminKubeconfig!,
                ["hostname-override"] = Second.Lab.Name,
                ["proxy-mode"] = "nftables",
                ["cluster-cidr"] = ClusterCidrs,
                // The limit is the whole machine's.
                ["conntrack-max-per-core"] = "0",
            }, s_kubeProxy));
        }
        await Api.CreateAsync("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [10.90.0.100-10.90.0.199, 'fd00:90::100-fd00:90::199']}
            """);
        Serve(Outside, "outside", ServiceLab.Outside, ServiceLab.OutsideV6);
        foreach (var node in Nodes)
        {
            Serve(node.Namespace, node.Lab.Name, node.Ip(v6: false), node.Ip(v6: true));
            _pods[node] = (await AddPodAsync(node, "client", "client"), await AddPodAsync(node, "server", ServerName(node)));
            _made.Push(ClientOn(node).Namespace);
            _made.Push(ServerOn(node).Namespace);
        }
    }

    protected override void Unprepare()
    {
        while (_made.TryPop(out var thing))
            thing.Dispose();
    }

    protected override void StopStore()
    {
        _relay?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        Api?.Dispose();
    }

    private void Serve(LabNamespace at, string name, params string[] addresses)
    {
        foreach (var server in Sockets.Serve(at, Port, name, addresses))
            _made.Push(server);
    }

    private async Task RegisterAsync(EndToEndNode node)
    {
        var index = node.Lab.Index;
        var known = await Api.CreateAsync($$"""
            apiVersion: v1
            kind: Node
            metadata: {name: {{node.Lab.Name}} }
            spec: {podCIDR: 10.244.{{index}}.0/24, podCIDRs: [10.244.{{index}}.0/24, 'fd00:10:244:{{index}}::/64']}
            """);
        await known.SetStatusAsync($$"""
            {"addresses": [{"type": "InternalIP", "address": "{{node.Ip(v6: false)}}"}, {"type": "InternalIP", "address": "{{node.Ip(v6: true)}}"}]}
            """);
    }

    [GeneratedRegex(@"^.*failed to put\[\w+\] \((Invalid argument|Message too long|Operation not supported)\).*$", RegexOptions.Multiline)]
    private static partial Regex RefusedFlow();
}

[CollectionDefinition(nameof(KernelLab))]
public sealed class KernelLabFixture : ICollectionFixture<KernelLab>;
