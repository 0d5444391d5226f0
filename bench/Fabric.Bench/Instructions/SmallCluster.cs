using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>
/// Two dual-stack nodes with an API server of this process. The first has a client pod, and each has a server pod behind a Service of its own.
/// </summary>
internal sealed class SmallCluster : IAsyncDisposable
{
    public const string PodCidr = "10.244.0.0/16", PodCidrV6 = "fd00:10:244::/48";

    private const string Namespace = "bench";
    private const int ServicePort = 80, ServerPort = 8080;

    private readonly Stack<object> _made = new();
    private readonly ApiState _state = ApiState.Start(TimeProvider.System, tracksOwners: false);
    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t-bench-").FullName;
    private readonly List<(string Name, LabNode Node)> _nodes = [];
    private int _apiPort;

    private SmallCluster()
    {
    }

    public static string? KubeProxy => Environment.GetEnvironmentVariable("LAB_KUBE_PROXY")
        ?? (LabKubernetes.Missing is null ? Path.Combine(LabKubernetes.Assets, "kube-proxy") : null);

    public Dictionary<PathKind, TcpPath> Paths { get; } = [];

    private string KubeconfigPath => Path.Combine(_folder, "kubeconfig");

    public static Task<SmallCluster> StartFlannelAsync() => StartAsync(cluster =>
    {
        var wire = cluster.Keep(LabUnderlay.Create(ipv6: true));
        FlannelNode[] nodes = [cluster.Keep(new FlannelNode(wire)), cluster.Keep(new FlannelNode(wire))];
        nodes[0].AddPeer(nodes[1]);
        nodes[1].AddPeer(nodes[0]);
        foreach (var node in nodes)
            cluster.Register(node.Node.Name, node.Node);
        cluster.AddPods(wire, [.. nodes.Select(node => node.Cni)]);
    });

    /// <summary>The default installation, beside kube-proxy.</summary>
    public static Task<SmallCluster> StartFabricAsync() => StartAsync(cluster =>
    {
        // Remoting changes no flow or rule, and takes long to start in the guest.
        var first = cluster.Keep(new FabricNode(LabDatapath.Kernel, null,
            "--kubernetes", cluster.KubeconfigPath, "--remoting-address", "off",
            "--cluster-cidr", $"{PodCidr},{PodCidrV6}", "--node-prefix-length", "24", "--service-cidr", "10.96.0.0/16,fd00:10:96::/112"));
        FabricNode[] nodes = [first, cluster.Keep(first.AddPeer())];
        foreach (var node in nodes)
        {
            cluster.Register(node.Name, node.Node);
            node.StartAgent();
        }
        cluster.AddPods(first.Underlay, [.. nodes.Select(node => node.Cni)]);
    });

    public async ValueTask DisposeAsync()
    {
        while (_made.TryPop(out var thing))
        {
            if (thing is IAsyncDisposable asynchronous)
                await asynchronous.DisposeAsync();
            else
                ((IDisposable)thing).Dispose();
        }
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task<SmallCluster> StartAsync(Action<SmallCluster> addNodes)
    {
        var cluster = new SmallCluster();
        try
        {
            var server = cluster.Keep(await ApiServer.StartAsync(cluster._state, ApiServerOptions.Plain, TimeProvider.System));
            await File.WriteAllTextAsync(cluster.KubeconfigPath, Kubeconfig.Of(server, "any"));
            cluster._apiPort = new Uri(server.Url).Port;
            cluster._state.LoadText(ObjectManifests.Namespace(Namespace, "bench"));
            addNodes(cluster);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    private static IPAddress AddressOf(LabNamespace pod, bool isV6) => IPAddress.Parse(
        JsonNode.Parse(pod.Ip("-json", isV6 ? "-6" : "-4", "address", "show", "eth0"))![0]!["addr_info"]!.AsArray()
            .First(address => $"{address!["scope"]}" == "global")!["local"]!.ToString());

    private void Register(string name, LabNode node)
    {
        _nodes.Add((name, node));
        _state.LoadText($$"""
            apiVersion: v1
            kind: Node
            metadata: {name: {{name}} }
            status: {addresses: [{type: InternalIP, address: {{node.Address}} }]}
            """);
        node.Namespace.Ip("-4", "route", "add", "default", "dev", LabNode.UnderlayNic);
        node.Namespace.Ip("-6", "route", "add", "default", "dev", LabNode.UnderlayNic);
        Keep(new LabRelay(node.Namespace, IPAddress.Loopback, _apiPort, _apiPort));
        // kube-proxy in its default mode, iptables. The size of the conntrack table can't be set from a namespace.
        Keep(new AgentProcess(
        [
            "ip", "netns", "exec", node.Namespace.Name, KubeProxy!, "--kubeconfig", KubeconfigPath, "--kube-api-content-type", "application/json",
            "--hostname-override", name, "--cluster-cidr", $"{PodCidr},{PodCidrV6}", "--conntrack-max-per-core", "0",
        ], Path.Combine(_folder, $"kube-proxy-{name}.log")));
    }

    private void AddPods(LabUnderlay wire, CniPlugin[] plugins)
    {
        // The wire stands for a switch, which runs no netfilter hooks.
        wire.Namespace.Run("sysctl", "-w", "net.bridge.bridge-nf-call-iptables=0", "net.bridge.bridge-nf-call-ip6tables=0");
        var client = AddPod("client", 0, plugins[0]);
        for (var index = 0; index < _nodes.Count; index++)
        {
            var server = AddPod($"server-{index}", index, plugins[index]);
            LabNode[] crossed = [.. _nodes.Take(index + 1).Select(node => node.Node)];
            foreach (var isV6 in (bool[])[false, true])
            {
                var endpoint = new IPEndPoint(AddressOf(server, isV6), ServerPort);
                var service = new IPEndPoint(AddService(index, endpoint.Address), ServicePort);
                var listener = Keep(TcpPath.Listen(server, endpoint));
                Paths[new PathKind(isV6, index > 0, HasService: false)] = new TcpPath(client, endpoint, listener, crossed);
                Paths[new PathKind(isV6, index > 0, HasService: true)] = new TcpPath(client, service, listener, crossed);
            }
        }
    }

    private LabNamespace AddPod(string name, int node, CniPlugin plugin)
    {
        _state.LoadText(ObjectManifests.Pod(Namespace, name, _nodes[node].Name, name));
        plugin.PodUids[name] = $"{_state.Get(_state.Find("", "v1", "pods")!, Namespace, name)["metadata"]!["uid"]}";
        var pod = Keep(LabNamespace.Create(name, ipv6: true));
        plugin.Add(name, pod);
        return pod;
    }

    /// <returns>Its ClusterIP.</returns>
    private IPAddress AddService(int node, IPAddress endpoint)
    {
        var (family, clusterIp) = endpoint.AddressFamily == AddressFamily.InterNetworkV6 ? ("IPv6", $"fd00:10:96::1{node}") : ("IPv4", $"10.96.0.1{node}");
        var name = $"server-{node}-{family.ToLowerInvariant()}";
        _state.LoadText($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{name}}, namespace: {{Namespace}} }
            spec: {type: ClusterIP, clusterIP: '{{clusterIp}}', clusterIPs: ['{{clusterIp}}'], ipFamilies: [{{family}}],
              ports: [{name: http, port: {{ServicePort}}, protocol: TCP}]}
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{name}}, namespace: {{Namespace}}, labels: {kubernetes.io/service-name: {{name}} } }
            addressType: {{family}}
            endpoints: [{addresses: ['{{endpoint}}'], conditions: {ready: true}, nodeName: {{_nodes[node].Name}} }]
            ports: [{name: http, port: {{ServerPort}}, protocol: TCP}]
            """);
        return IPAddress.Parse(clusterIp);
    }

    private T Keep<T>(T thing)
        where T : notnull
    {
        _made.Push(thing);
        return thing;
    }
}
