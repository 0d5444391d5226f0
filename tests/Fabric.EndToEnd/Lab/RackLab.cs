using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Routing;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack cluster without kube-proxy in two racks, each behind a router. The third node is in the second rack.</summary>
/// <remarks>A client outside the cluster hangs on the first router. The routers know only the subnets, not the pod CIDRs.</remarks>
public abstract class RackLab : KubernetesLab
{
    internal const string Client4 = "10.90.9.2", Client6 = "fd00:90:0:9::2";

    internal const int ServerPort = 8080;

    internal static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    private readonly List<IDisposable> _made = [];
    private readonly List<LabUnderlay> _racks = [];

    protected RackLab(params (string Name, string Value)[] options)
        : base(3, isStore: false, [("cluster-cidr", "10.244.0.0/16,fd00:244::/48"), ("service-cidr", "10.96.0.0/12,fd00:96::/112"), ("services", "all"),
            ("pod-cidr-source", "kubernetes"), .. options]) => HasIpv6Underlay = true;

    /// <summary>Each rack's namespace is its router.</summary>
    internal IReadOnlyList<LabUnderlay> Racks => _racks;

    internal LabNamespace Client { get; private set; } = null!;

    /// <summary>One on each node, named pod1 to pod3. It answers TCP and UDP with its name and its client's address.</summary>
    internal IReadOnlyList<Pod> Pods { get; private set; } = [];

    internal static int RackOf(EndToEndNode node) => node.Lab.Index == 3 ? 1 : 0;

    internal static string RouterOf(int rack, bool isV6) => isV6 ? $"fd00:90:0:{rack}::fe" : $"10.90.{rack}.254";

    internal static string PodCidrOf(EndToEndNode node, bool isV6) => isV6 ? $"fd00:244:0:{node.Lab.Index}::/64" : PodCidrOf(node);

    internal static string AddressOf(Pod pod, bool isV6) => isV6 ? pod.AddressV6 : pod.Address;

    internal static string AddressOf(EndToEndNode node, bool isV6) => $"{(isV6 ? node.Lab.AddressV6 : node.Lab.Address)}";

    /// <summary>Waits until a node's paths to both pod CIDRs of a peer are of one kind.</summary>
    internal static Task AwaitPathAsync(EndToEndNode from, EndToEndNode to, PathKind kind) => LabWait.UntilAsync(
        async () => (await NodeAdmin.MeshAsync(from)).Peers.FirstOrDefault(peer => peer.Peer.Value == to.Lab.Name)?.Paths is [var v4, var v6]
            && (v4.Kind, v6.Kind) == (kind, kind), $"the path from {from.Lab.Name} to {to.Lab.Name} is {kind}", Long);

    internal static Task AwaitAnswerAsync(LabNamespace client, string address, int port, string? answer) => LabWait.UntilAsync(
        async () => await LabTraffic.AskAsync(client, address, port) == answer, $"{address} port {port} answers '{answer}'", Long);

    /// <summary>A node's rack drops its matching packets, until the result is disposed.</summary>
    internal IDisposable Drop(EndToEndNode from, string match) => new DroppedPackets(Racks[RackOf(from)], from.Lab, match);

    /// <summary>A Service on port 80 of both families, with the ClusterIPs 10.96.0.N and fd00:96::N and the node port 30000 + N.</summary>
    /// <param name="spec">More of its spec, as YAML on one line.</param>
    /// <param name="addresses">The LoadBalancer IPs that it requests.</param>
    internal void PutService(string name, int number, string spec, string? addresses, params Pod[] endpoints)
    {
        string[] protocols = ["TCP", "UDP"];
        var slices = ((bool[])[false, true]).Select(isV6 => $$$"""
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{{name}}}-{{{(isV6 ? 6 : 4)}}}, namespace: default, labels: {kubernetes.io/service-name: {{{name}}} }}
            addressType: {{{(isV6 ? "IPv6" : "IPv4")}}}
            endpoints: [{{{string.Join(", ", endpoints.Select(pod => $"{{addresses: ['{AddressOf(pod, isV6)}'], nodeName: {pod.Node.Lab.Name}}}"))}}}]
            ports: [{{{string.Join(", ", protocols.Select(p => $"{{name: {p.ToLowerInvariant()}, port: {ServerPort}, protocol: {p}}}"))}}}]
            """);
        Server.Apply($$$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{{name}}}, namespace: default, annotations: { {{{(addresses is null ? "" : $"fabric.cni.dev/addresses: '{addresses}'")}}} }}
            spec: {
              {{{spec}}}, clusterIP: 10.96.0.{{{number}}}, clusterIPs: [10.96.0.{{{number}}}, 'fd00:96::{{{number}}}'],
              ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack,
              ports: [{{{string.Join(", ", protocols.Select(p => $"{{name: {p.ToLowerInvariant()}, port: 80, nodePort: {30_000 + number}, protocol: {p}}}"))}}}] }
            {{{string.Join('\n', slices)}}}
            """);
    }

    protected T Keep<T>(T thing)
        where T : IDisposable
    {
        _made.Add(thing);
        return thing;
    }

    protected override LabUnderlay UnderlayOf(int position) => _racks[position == 2 ? 1 : 0];

    protected override IEnumerable<string> PodCidrsOf(EndToEndNode node) => [PodCidrOf(node, isV6: false), PodCidrOf(node, isV6: true)];

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        _racks.AddRange([underlay, Keep(underlay.AddRack())]);
        Client = Keep(LabNamespace.Create("client", ipv6: true));
        foreach (var (index, rack) in _racks.Index())
        {
            rack.Namespace.Run("sh", "-ec", $"""
                sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0 net.ipv6.conf.default.disable_ipv6=0
                sysctl -qw net.ipv6.conf.{LabUnderlay.Device}.accept_dad=0 net.ipv6.conf.{LabUnderlay.Device}.disable_ipv6=0
                sysctl -qw net.ipv4.fib_multipath_hash_policy=1 net.ipv6.fib_multipath_hash_policy=1
                ip address add {RouterOf(index, isV6: false)}/24 dev {LabUnderlay.Device}
                ip address add {RouterOf(index, isV6: true)}/64 dev {LabUnderlay.Device} nodad
                """);
        }
        Link(_racks[1].Namespace, "fabt-spine", 8);
        Link(Client, "fabt-client", 9);
        underlay.Namespace.Run("sh", "-ec", "ip route add 10.90.1.0/24 via 10.90.8.2; ip route add fd00:90:0:1::/64 via fd00:90:0:8::2");
    }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        // Three agents share a guest's one processor.
        node.Options["lease-duration"] = "10s";
        node.Options["underlay-address"] = $"{node.Lab.Address},{node.Lab.AddressV6}";
        // Without a link-local address, Linux resolves no neighbor for forwarded packets, and FRR opens no IPv6 session.
        if (!node.Ovs.Datapath.IsKernel)
            node.Namespace.Ip("address", "add", $"fe80::{node.Lab.Index}/64", "dev", node.Lab.UnderlayDevice, "nodad");
        node.Namespace.Run("sh", "-ec", $"""
            ip route add default via {RouterOf(RackOf(node), isV6: false)}
            ip -6 route add default via {RouterOf(RackOf(node), isV6: true)}
            """);
        var label = new ApiPatch.Merge(Encoding.UTF8.GetBytes($$"""{"metadata": {"labels": {"rack": "r{{RackOf(node)}}"} } }"""));
        Task.Run(() => Api.PatchAsync(NodeObject.Resource, null, node.Lab.Name, label, null, default)).GetAwaiter().GetResult();
    }

    protected override async Task PrepareAsync()
    {
        var pods = new List<Pod>();
        foreach (var node in Nodes)
        {
            var (name, pod) = ($"pod{node.Lab.Index}", Keep(node.NewPod(ipv6: true)));
            Server.Apply($$$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{name}}} }}
                spec: {nodeName: {{{node.Lab.Name}}}, containers: [{name: main, image: none}]}
                """);
            pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={(await Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid}";
            pods.Add(await pod.AddAsync());
            var status = $$$"""{"status": {"phase": "Running", "podIP": "{{{pod.Address}}}", "podIPs": [{"ip": "{{{pod.Address}}}"}, {"ip": "{{{pod.AddressV6}}}"}]}}""";
            await Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(status)), "status", default);
            Keep(LabTraffic.Serve(pod.Namespace, ServerPort, name));
            Keep(LabTraffic.ServeDatagrams(pod.Namespace, IPAddress.IPv6Any, ServerPort, name));
        }
        Pods = pods;
        foreach (var (from, to) in pods.SelectMany(_ => pods, (from, to) => (from, to)))
            LabWait.Until(() => from.Pings(to.Address) && from.Pings(to.AddressV6), $"{from.Address} reaches {to.Address}", Long);
    }

    protected override void Unprepare()
    {
        _made.Reverse();
        _made.ForEach(thing => thing.Dispose());
    }

    /// <summary>Connects a namespace to the first router, which becomes its default route.</summary>
    private void Link(LabNamespace far, string device, int subnet)
    {
        var router = _racks[0].Namespace;
        router.Ip("link", "add", device, "type", "veth", "peer", "name", device, "netns", far.Name);
        foreach (var (end, host) in ((LabNamespace, int)[])[(router, 1), (far, 2)])
        {
            end.Run("sh", "-ec", $"""
                sysctl -qw net.ipv6.conf.{device}.accept_dad=0
                ip link set {device} up
                ip address add 10.90.{subnet}.{host}/24 dev {device}
                ip address add fd00:90:0:{subnet}::{host}/64 dev {device}
                """);
            Underlay.Datapath.PrepareSender(end, device);
        }
        far.Run("sh", "-ec", $"ip route add default via 10.90.{subnet}.1; ip -6 route add default via fd00:90:0:{subnet}::1");
    }

    private sealed class DroppedPackets : IDisposable
    {
        private readonly LabNamespace _at;
        private readonly string _table;

        public DroppedPackets(LabUnderlay rack, LabNode from, string match)
        {
            (_at, _table) = (rack.Namespace, $"netdev fabt-drop-{from.Name}");
            _at.Run("nft", $"table {_table} {{ chain c {{ type filter hook ingress device {LabUnderlay.PortOf(from.Index)} priority 0; {match} drop; }}; }}");
        }

        public void Dispose() => _at.Run("nft", $"delete table {_table}");
    }
}
