using System.Diagnostics;
using System.Net;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Demo;

/// <summary>The cluster stops tunneling while it runs. Then a router learns a LoadBalancer IP from all nodes by BGP, and one of them dies.</summary>
/// <param name="wire">The router is there, and is the client too.</param>
internal sealed class RoutingChapter(Report report, LabApi api, LabUnderlay wire, string routerAddress, CancellationToken cancellationToken) : IDisposable
{
    private const string Address = "192.0.2.80";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60), Patience = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<KubernetesNode, LabFrr> _speakers = [];
    private readonly List<IDisposable> _running = [];

    /// <summary>What a node's agent is started with from this chapter on.</summary>
    public string[] OptionsOf(KubernetesNode node) =>
        _speakers.TryGetValue(node, out var frr) ? ["--routing-mode", "hybrid", "--bgp", "frr", "--bgp-dir", frr.Folder] : [];

    /// <param name="restart">Starts a node's agent again, with <see cref="OptionsOf"/>.</param>
    public async Task RunAsync(IReadOnlyList<KubernetesNode> nodes, IReadOnlyList<(KubernetesNode Node, LabSandbox Pod)> pods, Action<KubernetesNode> restart)
    {
        _running.Add(TcpEcho.Listen(NetworkNamespace.Open(pods[0].Pod.Network!.NetnsPath)));
        await StopTunnelingAsync(nodes, pods[^1].Pod, pods[0].Pod, restart);
        var router = new LabBird(wire.Namespace, routerAddress, "protocol bfd { interface \"*\" { interval 200 ms; multiplier 3; }; }\n"
            + string.Concat(nodes.Select(node => LabBird.Session(node.Name, $"local as 64512; neighbor {node.Address} as 65001; passive; bfd on;", "ipv4"))));
        _running.Add(router);
        wire.Namespace.Run("sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1");
        Advertise(pods[0].Pod);
        await report.DoAsync("applying a BGPPeer and a BGPAdvertisement; the router is BIRD", () => Wait.UntilAsync(
            () => nodes.All(node => node.Fabric("bgp").Contains("Established  up", StringComparison.Ordinal)) && router.Paths($"{Address}/32").Count == nodes.Count,
            "all sessions are up", Long, cancellationToken));
        report.Command("fabric bgp", nodes[0].Fabric("bgp"));
        report.Command($"ip route show {Address}   # on the router", wire.Namespace.Ip("route", "show", Address));
        report.Line();
        report.Expect(await Wait.HoldsAsync(AllAnswer, Long, cancellationToken), $"a client reaches the Service at {Address}, through all nodes");

        wire.SetConnected(nodes[^1].Lab, connected: false);
        var died = Stopwatch.GetTimestamp();
        await Wait.UntilAsync(() => !wire.Namespace.Ip("route", "show", Address).Contains($"via {nodes[^1].Address} ", StringComparison.Ordinal),
            "the router drops the node", Long, cancellationToken);
        var took = Stopwatch.GetElapsedTime(died);
        report.Expect(await Wait.HoldsAsync(AllAnswer, Long, cancellationToken),
            $"{nodes[^1].Name} loses its link: BFD takes it out of the route after {Report.Seconds(took)}, and the others serve every connection");
        wire.SetConnected(nodes[^1].Lab, connected: true);
        await Wait.UntilAsync(() => router.Paths($"{Address}/32").Count == nodes.Count && pods[^1].Pod.Network!.Pings(pods[0].Pod.Addresses[0])
            && AreDirect(nodes), "the node is back", Long, cancellationToken);
    }

    public void Dispose()
    {
        foreach (var thing in _running.Concat(_speakers.Values))
            thing.Dispose();
    }

    private static bool AreDirect(IReadOnlyList<KubernetesNode> nodes)
    {
        try
        {
            return nodes.All(node => node.Ask("mesh").Split('\n').Count(line => line.Contains("  direct  ", StringComparison.Ordinal)) == nodes.Count - 1);
        }
        catch (LabException)
        {
            // An agent is still starting.
            return false;
        }
    }

    private async Task StopTunnelingAsync(IReadOnlyList<KubernetesNode> nodes, LabSandbox from, LabSandbox to, Action<KubernetesNode> restart)
    {
        await Wait.UntilAsync(() => from.Network!.Pings(to.Addresses[0]), "the pods reach each other", Long, cancellationToken);
        using var inside = NetworkNamespace.Open(from.Network!.NetnsPath);
        var server = new IPEndPoint(IPAddress.Parse(to.Addresses[0]), TcpEcho.Port);
        var seen = await TcpEcho.CallAsync(inside, server, cancellationToken, Long, whileOpen: () =>
            report.DoAsync($"restarting the agents with --routing-mode hybrid, while {from.Name} has a connection to {to.Name}", ChangeModeAsync));
        report.Command("fabric mesh", nodes[0].Fabric("mesh"));
        report.Line();
        report.Expect(seen is not null, "the connection that began in the tunnel goes on without it");
        report.Expect(from.Network.Ip("link", "show", "eth0").Contains("mtu 1500", StringComparison.Ordinal), "the running pods have MTU 1500 now");

        async Task ChangeModeAsync()
        {
            foreach (var node in nodes)
            {
                _speakers[node] = new LabFrr(node.Lab.Namespace);
                node.KillAgent();
                restart(node);
            }
            await Wait.UntilAsync(() => AreDirect(nodes), "all paths are direct", Long, cancellationToken);
        }
    }

    private void Advertise(LabSandbox endpoint) => api.Apply($$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: BGPPeer
        metadata: {name: router}
        spec: {address: {{routerAddress}}, peerASN: 64512, localASN: 65001, bfd: {} }
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: BGPAdvertisement
        metadata: {name: routed}
        spec: {advertise: [LoadBalancerIP], addressPools: [routed]}
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: AddressPool
        metadata: {name: routed}
        spec: {addresses: [{{Address}}]}
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: api, namespace: demo}
        spec: {type: LoadBalancer, clusterIP: 10.96.0.82, clusterIPs: [10.96.0.82], ports: [{name: echo, port: 80, nodePort: 30082}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: api, namespace: demo, labels: {kubernetes.io/service-name: api} }
        addressType: IPv4
        endpoints: [{addresses: [{{endpoint.Addresses[0]}}]}]
        ports: [{name: echo, port: {{TcpEcho.Port}} }]
        """);

    /// <summary>The router spreads so many connections over all its next hops.</summary>
    private bool AllAnswer()
    {
        using var inside = NetworkNamespace.Open(wire.Namespace.NetnsPath);
        return Enumerable.Range(0, 20).All(_ =>
            TcpEcho.CallAsync(inside, new IPEndPoint(IPAddress.Parse(Address), 80), cancellationToken, Patience).GetAwaiter().GetResult() is not null);
    }
}
