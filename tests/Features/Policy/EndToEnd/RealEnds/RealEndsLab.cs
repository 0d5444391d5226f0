using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Routing;

namespace Fabric.EndToEnd.RealEnds;

/// <param name="Services">The agents' <c>--services</c>. With <c>pods</c>, the real kube-proxy runs beside them.</param>
internal sealed record Setup(string Services, string RoutingMode)
{
    /// <summary>kube-proxy comes last, so that its rules need no cleanup.</summary>
    public static Setup[] All { get; } = [new("all", "tunnel"), new("all", "hybrid"), new("pods", "hybrid"), new("pods", "tunnel")];

    public static Setup Of(int seed) => All[seed % All.Length];

    public override string ToString() => $"--services {Services} --routing-mode {RoutingMode}";
}

/// <summary>
/// Three nodes with two pods each, and two external networks, of which one has a small path MTU. In the routing mode hybrid, the first two nodes reach each
/// other directly, and the third through the tunnel.
/// </summary>
public sealed class RealEndsLab() : RackLab(("dns-resolvers", $"{Resolver}"), ("routing-mode", "tunnel"), ("log-level", "information"))
{
    internal const int OutsideHostBytes = 2;

    private const int PodsPerNode = 2, NarrowMtu = 1300;

    private bool _hasKubeProxy;

    internal static IPAddress Resolver { get; } = IPAddress.Parse(RouterOf(0, isV6: false));

    internal Topology Topology { get; private set; } = null!;

    internal Servers Servers { get; private set; } = null!;

    protected override string? Missing => base.Missing ?? LabKubernetes.MissingWith("kube-proxy");

    /// <summary>Takes the setups in the order of <see cref="Setup.All"/>.</summary>
    internal async Task ChangeToAsync(Setup setup)
    {
        foreach (var node in Nodes.Where(node => new Setup(node.Options["services"], node.Options["routing-mode"]) != setup))
        {
            (node.Options["services"], node.Options["routing-mode"]) = (setup.Services, setup.RoutingMode);
            await node.CrashAndRestartAsync();
        }
        if (setup.Services == "pods" && !_hasKubeProxy)
        {
            foreach (var node in Nodes)
                Keep(KubeProxyLab.StartProxy(Server, node, node == Second ? "iptables" : "nftables"));
            _hasKubeProxy = true;
        }
        if (setup.RoutingMode == "hybrid")
            await Task.WhenAll(AwaitPathAsync(First, Second, PathKind.Direct), AwaitPathAsync(Second, First, PathKind.Direct));
    }

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        Server.Apply(PolicyMatrixLab.ClusterKind);
    }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        // In a guest, an agent's restart outlasts a short lease.
        node.Options["lease-duration"] = "60s";
        var addresses = $$"""[{"type": "InternalIP", "address": "{{node.Lab.Address}}"}, {"type": "InternalIP", "address": "{{node.Lab.AddressV6}}"}]""";
        Task.Run(async () =>
        {
            await PatchAsync(NodeObject.Resource, null, node.Lab.Name, null, $$"""{"metadata": {"labels": {"name": "{{node.Lab.Name}}"} } }""");
            await PatchAsync(NodeObject.Resource, null, node.Lab.Name, "status", $$"""{"status": {"addresses": {{addresses}} } }""");
        }).GetAwaiter().GetResult();
    }

    protected override async Task PrepareAsync()
    {
        List<End> ends = [.. Nodes.Select(node => new End(node.Lab.Name, EndKind.Node, node, node.Namespace, DualAddress.Of(node)))];
        ends.AddRange([AddOutside("wide", 91, ""), AddOutside(Topology.Narrow, 92, $"mtu lock {NarrowMtu}")]);
        foreach (var (node, position) in Nodes.SelectMany(_ => Enumerable.Range(0, PodsPerNode), (node, position) => (node, position)))
            ends.Add(await AddPodAsync(node, position));
        Topology = new Topology(Nodes, ends);

        foreach (var node in Nodes)
            RouteTo(node);
        foreach (var network in ends.Select(end => end.Namespace).Concat(Racks.Select(rack => rack.Namespace)).Distinct())
            network.Run("sh", "-ec", "echo 0 > /proc/sys/net/ipv4/icmp_ratemask; echo > /proc/sys/net/ipv6/icmp/ratemask");
        Servers = Keep(new Servers(ends));
        Keep(new ScriptedDns(Racks[0].Namespace, Resolver, Answer));
        Server.Apply(string.Join("\n---\n", [LabService.AddressPool, .. Topology.Services.Select(service => service.Manifest(Nodes))]));
    }

    private byte[] Answer(byte[] query)
    {
        var (name, isV6) = DnsWire.QuestionOf(query);
        return DnsWire.Answer(query, DnsWire.Address(null, Topology.Zone[name][isV6], ttl: 3600));
    }

    private End AddOutside(string name, int subnet, string routeOptions)
    {
        var end = new End(name, EndKind.Outside, null, Client, DualAddress.Parse($"10.{subnet}.0.1", $"fd00:{subnet}::1"));
        foreach (var (network, gateway) in end.Address.Networks(OutsideHostBytes).Zip([Client4, Client6]))
        {
            Client.Run("sh", "-ec", $"sysctl -qw net.ipv6.ip_nonlocal_bind=1; ip route add local {network} dev lo");
            Racks[0].Namespace.Run("sh", "-ec", $"ip route add {network} via {gateway} {routeOptions}");
        }
        return end;
    }

    /// <summary>Routes a node's external IPs and pod CIDRs to it.</summary>
    private void RouteTo(EndToEndNode node)
    {
        foreach (var isV6 in DualAddress.Families)
        {
            string[] networks = [$"{Topology.Services[0].ExternalIp(node).Networks(hostBytes: 1)[isV6 ? 1 : 0]}", PodCidrOf(node, isV6)];
            foreach (var network in networks)
            {
                Racks[RackOf(node)].Namespace.Ip("route", "add", network, "via", AddressOf(node, isV6));
                if (RackOf(node) != 0)
                    Racks[0].Namespace.Ip("route", "add", network, "via", isV6 ? "fd00:90:0:8::2" : "10.90.8.2");
            }
        }
    }

    private async Task<End> AddPodAsync(EndToEndNode node, int position)
    {
        var (name, hostPort) = ($"pod{node.Lab.Index}{(char)('a' + position)}", Topology.HostPortAt(position));
        // The kubelet passes the Pod's host ports to the runtime, and that to the plugin.
        var ports = string.Join(", ", TargetPort.From(0).Select(port =>
            $$"""{"hostPort": {{hostPort + port.Number}}, "containerPort": {{TargetPort.Open + port.Number}}, "protocol": "{{port.Protocol}}"}"""));
        Server.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: {name: {{name}} } }
            spec: {nodeName: {{node.Lab.Name}}, containers: [{name: main, image: none, ports: [{{ports}}]}]}
            """);
        var pod = Keep(node.NewPod(ipv6: true, $$"""{"runtimeConfig": {"portMappings": [{{ports}}]} }"""));
        var uid = (await Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid;
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}";
        await pod.AddWhenReadyAsync();
        await PatchAsync(PodObject.Resource, "default", name, "status",
            $$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]} }""");
        return new End(name, EndKind.Pod, node, pod.Namespace, DualAddress.Parse(pod.Address, pod.AddressV6));
    }

    private Task<T> PatchAsync<T>(ResourceKind<T> kind, string? ns, string name, string? subresource, string json)
        where T : class, IApiObject => Api.PatchAsync(kind, ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(json)), subresource, default);
}
