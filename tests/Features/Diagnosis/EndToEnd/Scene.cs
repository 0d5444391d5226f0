using System.Net;
using System.Text;
using Fabric.EndToEnd.Model;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>A namespace in which the Deployment web calls the Service db on the other node, beside a healthy pair of pods.</summary>
/// <param name="near">The index of the client's node.</param>
internal sealed class Scene(IncidentLab lab, int near, bool isV6) : IAsyncDisposable
{
    public const int Port = 80, TargetPort = 8080;
    public const string FirstClient = "web-7d9f8c6b54-x2v4k";

    private static int s_count;

    private readonly int _number = Interlocked.Increment(ref s_count);
    private readonly Dictionary<string, Pod> _pods = [];
    private readonly Dictionary<string, EchoServer> _servers = [];
    private bool _hasService;

    public IncidentLab Lab => lab;

    public bool IsV6 => isV6;

    public string Ns => $"team{_number}";

    public EndToEndNode Near => lab.Nodes[near];

    public EndToEndNode Far => lab.Nodes[1 - near];

    public int NodePort => 31000 + _number;

    public int HostPort => 7000 + _number;

    public IPAddress ClusterIp => IPAddress.Parse(isV6 ? $"fd00:10:96::{0x100 + _number:x}" : $"10.96.{1 + (_number >> 8)}.{_number & 0xff}");

    /// <summary>The protocol of the Service's port.</summary>
    public string Protocol { get; init; } = "TCP";

    /// <summary>The arguments of <c>fabric why</c>.</summary>
    public string[] Question { get; set; } = ["deploy/web", "svc/db"];

    /// <summary>False if the incident affects all pods of the client's node.</summary>
    public bool HasBystander { get; set; } = true;

    /// <summary>One attempt of the application.</summary>
    public Func<Task<bool>> TryAsync { get; set; } = null!;

    public Pod Client => _pods.First(pod => pod.Key.StartsWith("web-", StringComparison.Ordinal)).Value;

    public Pod this[string name] => _pods[name];

    public IPAddress AddressOf(string pod) => IPAddress.Parse(isV6 ? _pods[pod].AddressV6 : _pods[pod].Address);

    public IPAddress AddressOf(EndToEndNode node) => isV6 ? node.Lab.AddressV6! : node.Lab.Address;

    public static async Task<bool> ReachesAsync(LabNamespace from, IPAddress address, int port, bool isUdp = false)
    {
        using var client = new EchoClient(from, new IPEndPoint(address, port), isUdp);
        return await client.AskAsync(TimeSpan.FromSeconds(2)) is not null;
    }

    /// <summary>Adds a firewall rule, or with null removes this scene's.</summary>
    public void Filter(LabNamespace at, string hook, string? rule) => at.Run("nft", rule is null ? $"delete table inet {Ns}"
        : $"add table inet {Ns}; add chain inet {Ns} c {{ type filter hook {hook} priority -5; }}; add rule inet {Ns} c {rule}");

    public async Task StartAsync()
    {
        PutNamespace("shop");
        await AddPodAsync(FirstClient, "web", Near);
        await AddPodAsync("db-0", "db", Far);
        await AddPodAsync("bystander", "bystander", Near);
        await AddPodAsync("neighbor", "neighbor", Near);
        PutEndpoints();
        PutService();
        Call(ClusterIp, Port);
    }

    public void Call(IPAddress address, int port, bool isUdp = false) => TryAsync = () => ReachesAsync(Client.Namespace, address, port, isUdp);

    public void PutNamespace(string team) => lab.Server.Apply($$"""{apiVersion: v1, kind: Namespace, metadata: {name: {{Ns}}, labels: {team: {{team}} } } }""");

    /// <param name="spec">Further fields, each followed by a comma.</param>
    public void PutService(int port = Port, string targetPort = "8080", string app = "db", string type = "NodePort", string spec = "")
    {
        _hasService = true;
        Put("v1", "Service", "db", $$"""
            spec: { {{spec}} type: {{type}}, selector: {app: {{app}} }, clusterIP: '{{ClusterIp}}', clusterIPs: ['{{ClusterIp}}'], ipFamilies: [{{Family}}],
              ports: [{name: main, protocol: {{Protocol}}, port: {{port}}, targetPort: {{targetPort}}, nodePort: {{NodePort}} }] }
            """);
    }

    /// <returns>The Service's LoadBalancer IP.</returns>
    public async Task<IPAddress> PutLoadBalancerAsync()
    {
        PutService(type: "LoadBalancer");
        string? address = null;
        await DomainLab.UntilAsync(async () => (address = (await lab.Api.GetAsync(ServiceObject.Resource, Ns, "db", default))
            .Status?.LoadBalancer?.Ingress?.FirstOrDefault()?.Ip) is not null, "the Service has an address");
        return IPAddress.Parse(address!);
    }

    /// <summary>As the EndpointSlice controller does.</summary>
    /// <param name="port">Null if no container has the named target port.</param>
    public void PutEndpoints(int count = 1, bool isReady = true, int? port = TargetPort)
    {
        var endpoints = Enumerable.Range(0, count).Select(i => $"db-{i}")
            .Select(pod => $$"""{addresses: ['{{AddressOf(pod)}}'], nodeName: {{_pods[pod].Node.Lab.Name}}, conditions: {ready: {{(isReady ? "true" : "false")}} } }""");
        Put("discovery.k8s.io/v1", "EndpointSlice", "db, labels: {kubernetes.io/service-name: db}", $$"""
            addressType: {{Family}}
            endpoints: [{{string.Join(", ", endpoints)}}]
            ports: [{{(port is null ? "" : $"{{name: main, protocol: {Protocol}, port: {port}}}")}}]
            """);
    }

    /// <summary>Makes a host outside the cluster the client.</summary>
    public void CallFromOutside(IPAddress address, int port)
    {
        var outside = Lab.Underlay.Namespace;
        var client = outside.Ip("route", "get", $"{address}").Split(" src ")[1].Split(' ')[0];
        (Question, TryAsync) = ([client, $"{new IPEndPoint(address, port)}"], () => ReachesAsync(outside, address, port));
    }

    public void PutPolicy(string name, string app, string rules = "policyTypes: [Ingress]") =>
        Put("networking.k8s.io/v1", "NetworkPolicy", name, $$"""spec: {podSelector: {matchLabels: {app: {{app}} } }, {{rules}} }""");

    public async Task AddPodAsync(string name, string app, EndToEndNode node, bool hasHostPort = false, bool isServer = true)
    {
        var ports = hasHostPort ? $"{{hostPort: {HostPort}, containerPort: {TargetPort}}}" : "";
        Put("v1", "Pod", $"{name}, labels: {{app: {app}}}",
            $$"""spec: {nodeName: {{node.Lab.Name}}, terminationGracePeriodSeconds: 0, containers: [{name: main, image: none, ports: [{{ports}}]}]}""");
        var mappings = $$"""{"runtimeConfig": {"portMappings": [{"hostPort": {{HostPort}}, "containerPort": {{TargetPort}} }]} }""";
        var pod = _pods[name] = node.NewPod(ipv6: true, hasHostPort ? mappings : "{}");
        pod.CniArgs = $"K8S_POD_NAMESPACE={Ns};K8S_POD_NAME={name};K8S_POD_UID={(await lab.Api.GetAsync(PodObject.Resource, Ns, name, default)).Metadata.Uid}";
        await pod.AddAsync();
        await PatchPodAsync(name, "status",
            $$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]} }""");
        if (isServer)
            Listen(name, AddressOf(name));
    }

    public Task RelabelAsync(string pod, string app) => PatchPodAsync(pod, null, $$"""{"metadata": {"labels": {"app": "{{app}}"} } }""");

    /// <summary>Starts a pod's server again on these addresses.</summary>
    public void Listen(string pod, params IPAddress[] addresses)
    {
        _servers.GetValueOrDefault(pod)?.Dispose();
        _pods[pod].Namespace.Run("sh", "-ec", "echo 0 > /proc/sys/net/ipv6/conf/lo/disable_ipv6; ip link set lo up");
        _servers[pod] = new EchoServer(_pods[pod].Namespace, TargetPort, addresses);
    }

    public async Task DeletePodAsync(string name)
    {
        _servers.GetValueOrDefault(name)?.Dispose();
        _pods.Remove(name, out var pod);
        using (pod)
            await pod!.DelAsync();
        await lab.Api.DeleteAsync(PodObject.Resource, Ns, name, null, default);
    }

    /// <summary>Ends a node's sandboxes without a DEL, as the loss of its machine does.</summary>
    public void LosePodsOf(EndToEndNode node)
    {
        foreach (var (name, pod) in _pods.Where(entry => entry.Value.Node == node).ToArray())
        {
            _servers.GetValueOrDefault(name)?.Dispose();
            _pods.Remove(name);
            pod.Namespace.Run("ip", "link", "delete", "eth0");
            pod.Namespace.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_hasService)
            await lab.Api.DeleteAsync(ServiceObject.Resource, Ns, "db", null, default);
        foreach (var name in _pods.Keys.ToArray())
            await DeletePodAsync(name);
    }

    private string Family => isV6 ? "IPv6" : "IPv4";

    private void Put(string version, string kind, string name, string body) =>
        lab.Server.Apply($"apiVersion: {version}\nkind: {kind}\nmetadata: {{namespace: {Ns}, name: {name} }}\n{body}");

    private Task<PodObject> PatchPodAsync(string name, string? subresource, string json) =>
        lab.Api.PatchAsync(PodObject.Resource, Ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(json)), subresource, default);
}
